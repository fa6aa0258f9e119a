// A run of a failover group: its forming, its clients, and its end.
#include "tests/simulator/group_world.h"

#include <algorithm>

#include "cluster/failover/membership_record.h"
#include "cluster/nodes_text.h"

namespace cobnut::cluster {

GroupShape GroupShape::of(uint64_t seed) {
  using enum Durability;
  const std::vector<Durability> mixes[] = {
      {kEverysec}, {kNoLog}, {kAlways}, {kEverysec}, {kAlways, kEverysec, kAlways, kNoLog}};
  constexpr size_t kSizes[] = {3, 3, 3, 4, 3, 3, 5, 3, 3, 3, 5, 3, 3, 3, 4, 3, 3, 3, 3, 3, 3, 3, 7};
  return {kSizes[seed % std::size(kSizes)], seed % 4 == 0, seed % 3 == 0,
          mixes[seed % std::size(mixes)]};
}

GroupWorld::GroupWorld(const GroupShape& shape, uint64_t seed, Safeguard left_out,
                       GroupCounts& counts)
    : Network(shape.members + GroupShape::kSpares, seed,
              {.failover = {.token = std::string(kNodeIdBytes, '0')},
               .node_timeout_ms = kTimeoutMs,
               .manual_failover_timeout_ms = kTimeoutMs,
               .left_out = left_out},
              shape.durabilities),
      shape_(shape),
      counts_(counts),
      fates_(size()) {
  for (size_t i = 0; i < shape.members; i++) listed_.push_back(i);
  for (const size_t member : listed_) set_peers(member);
  (*this)[listed_.back()].settings.failover.only_votes = shape.has_voter;
}

std::string GroupWorld::run() {
  form();
  for (int64_t episodes = 2 + random_below(3); episodes > 0 && !has_failed(); episodes--) {
    episode();
    pass(random_below(chance(2) ? kTimeoutMs / 10 : 2 * kTimeoutMs));
  }
  comes_to_rest();
  counts_.replies += clients_.judge().replies();
  counts_.elections += winners.size();
  counts_.simulated_ms += now_ms();
  return verdict();
}

// The timeouts are long, so only a rival candidate can spoil the election.
std::string GroupWorld::hand_over_slowly(int64_t slow_save_ms) {
  constexpr int64_t kPatienceMs = 60'000;
  for (const size_t member : listed_) {
    BusSettings& settings = (*this)[member].settings;
    settings.node_timeout_ms = settings.manual_failover_timeout_ms = kPatienceMs;
    fates_[member].starts_ms = now_ms() + random_below(300);
  }
  save_ms = slow_save_ms;
  has_writers_ = true;
  if (!pass_until([this] { return is_at_rest(); }, 2 * kPatienceMs)) return "it does not form";
  const size_t leader = *master(), witness = listed_[leader == listed_[0] ? 1 : 0];
  const uint64_t epoch = view(witness).current_epoch;
  stop(leader);
  if (!pass_until([&] { return master().value_or(leader) != leader; }, kPatienceMs) ||
      !takes_writes(kPatienceMs))
    fail("no successor serves");
  if (view(witness).current_epoch != epoch + 1) fail("the handover takes several elections");
  return verdict();
}

// The servers start at different times, and half of the groups form under faults. In some of these
// no client writes yet, so that any number of disks may be lost.
void GroupWorld::form() {
  const size_t restored = random_below(shape_.members - 1);
  if (shape_.is_restored) {
    start(restored);
    run_until([&] { return !(*this)[restored].process.is_loading; }, kTimeoutMs);
    const Value value = clients_.judge().append_to(0);
    (*this)[restored].copy->set_key(0, value);
    clients_.judge().take_reply(0, 0, value);
    kill(restored, Death::kShutdown);
  }
  for (const size_t member : listed_) fates_[member].starts_ms = now_ms() + random_below(300);
  has_writers_ = chance(2);
  for (int64_t faults = chance(2) ? 1 + random_below(5) : 0; faults > 0; faults--) {
    pass(random_below(kTimeoutMs / 2));
    const size_t victim = any_member();
    const bool has_nothing = !has_writers_ && !shape_.is_restored;
    has_nothing&& chance(2) ? lose_disk(victim, random_below(kTimeoutMs)) : strike(victim);
  }
  if (has_writers_ && chance(2)) return pass(kTimeoutMs);
  pass(faults_end_ms_ - now_ms());
  pass_until([this] { return is_at_rest(); }, 30 * kTimeoutMs);
  comes_to_rest();
}

// A write that waits at a master that is cut off holds back the reads of its slot, and would hide a
// stale read. So half of the keys are written only at a master that reaches a majority.
void GroupWorld::pass(int64_t ms) {
  constexpr int64_t kStepMs = 40, kKeys = 4;
  for (const int64_t end_ms = now_ms() + ms; now_ms() < end_ms;) {
    run_for(std::min(end_ms - now_ms(), 1 + random_below(kStepMs)));
    const size_t key = random_below(kKeys);
    const bool writes = has_writers_ && chance(2);
    if (!writes || key < kKeys / 2) {
      clients_.request(key, writes);
    } else if (const std::optional<size_t> leader = master(); leader && reaches_most(*leader)) {
      clients_.request_at(*leader, key, true);
    }
    tend_machines();
  }
}

bool GroupWorld::reaches_most(size_t machine) {
  const auto is_reached = [&](size_t member) {
    return member == machine || !is_cut(machine, member);
  };
  return 2 * static_cast<size_t>(std::ranges::count_if(listed_, is_reached)) > listed_.size();
}

bool GroupWorld::pass_until(const std::function<bool()>& is_met, int64_t limit_ms) {
  for (const int64_t end_ms = now_ms() + limit_ms; !is_met(); pass(kTimeoutMs / 20))
    if (now_ms() >= end_ms || has_failed()) return false;
  return true;
}

// Does what a supervisor does. An operator empties the directory of a server that refuses its data.
void GroupWorld::tend_machines() {
  for (size_t i = 0; i < size(); i++) {
    Machine& machine = (*this)[i];
    Fate& fate = fates_[i];
    if (now_ms() >= machine.blocked_until_ms) {
      machine.blocked_until_ms = kForever;
      machine.cannot_dial = machine.cannot_be_dialed = false;
      machine.silent_ports = {};
    }
    if (now_ms() >= fate.starts_ms) {
      fate.starts_ms = kForever;
      say(i, "Starts");
      machine.load_ms = random_below(chance(4) ? 3 * kTimeoutMs : kTimeoutMs / 20);
      start(i);
    }
    if (!is_running(i)) continue;
    fate.is_new &= !is_ready(i);
    if (!machine.process.refusal.empty()) {
      if (!fate.is_restored) fail("a server stops without need: " + machine.process.refusal);
      counts_.refusals++;
      lose_disk(i, random_below(kTimeoutMs));
    } else if (fate.stops && machine.process.may_stop) {
      const int64_t away_ms = random_below(kTimeoutMs / 2);
      fate.has_no_volume ? lose_disk(i, away_ms) : end_process(i, Death::kShutdown, away_ms);
    }
  }
}

// As with CONFIG SET and CONFIG REWRITE, the option also holds after a restart.
void GroupWorld::set_peers(size_t machine) {
  Machine& server = (*this)[machine];
  std::vector<Seed>& peers = server.settings.failover.peers;
  peers.clear();
  for (const size_t member : listed_) {
    const BusSettings& theirs = (*this)[member].settings;
    peers.push_back({(*this)[member].ip, theirs.port, theirs.bus_port});
  }
  if (server.is_alive())
    at(now_ms(), machine, [this, machine] { step(machine, (*this)[machine].settings); });
}

bool GroupWorld::is_ready(size_t machine) {
  const Machine::Process& process = (*this)[machine].process;
  return process.readiness == NodeReadiness::kReady && !process.group->has_blocked_port;
}

// Exactly the listed servers are members, all are ready, and all name the same master.
bool GroupWorld::is_at_rest() {
  const std::optional<size_t> leader = master();
  if (!leader || !(*this)[*leader].process.backups.is_settled) return false;
  return std::ranges::all_of(listed_, [&](size_t member) {
    const GroupView* const group = (*this)[member].process.group.get();
    return is_ready(member) && !fates_[member].stops && group != nullptr && group->master &&
           group->master_peer()->id == (*this)[*leader].id && group->members == listed_.size() &&
           group->can_lose_one && !group->is_failing_over;
  });
}

bool GroupWorld::takes_writes(int64_t limit_ms) {
  has_writers_ = true;
  clients_.forget_writes();
  return pass_until([this] { return clients_.written().count() >= 4; }, limit_ms);
}

// Lets all faults end. Then the group must recover without an operator.
bool GroupWorld::comes_to_rest() {
  delay_ms_max = save_ms = 2;
  pass(faults_end_ms_ - now_ms());
  say(0, "All faults have ended");
  if (!takes_writes(30 * kTimeoutMs)) fail("the group does not serve again");
  if (!pass_until([this] { return is_at_rest(); }, 30 * kTimeoutMs))
    fail("a member never becomes ready");
  return !has_failed();
}

void GroupWorld::fail(const std::string& why) {
  if (has_failed()) return;
  verdict_ = why;
  for (size_t i = 0; i < size(); i++) {
    const GroupView* const group = (*this)[i].process.group.get();
    if (group != nullptr) say(i, why + "\n" + write_nodes_conf(view(i)) + group->waits_for);
  }
}

std::string GroupWorld::verdict() {
  return clients_.judge().verdict().empty() ? verdict_ : clients_.judge().verdict();
}

// The operator gives up all writes that this machine lacks.
void GroupWorld::forget_writes_after(size_t survivor) {
  for (size_t key = 0; key < kSimulatedKeys; key++)
    clients_.judge().go_back(key, (*this)[survivor].copy->newest().keys[key]);
}

}  // namespace cobnut::cluster
