// The promise of a failover group, as a judge. From a state in which the group says that it can
// lose a member, links lag and replicas pause. Then one member fails, and does not return. Within a
// second after the node timeout, clients must write again and find every acknowledged write.
#include <algorithm>

#include "tests/simulator/group_world.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kDefaultTimeoutMs = 3000, kSlackMs = 1000;
constexpr int64_t kKnockMs = 200;        // The first probe of a port comes so much after a fault.
constexpr int64_t kForGoodMs = 600'000;  // The run ends before.
constexpr int64_t kDeaf = 12;  // This last kind of failure shows only while replication works.

}  // namespace

// The node timeout is that of a real group, so the times of the rules relate as they do there.
bool GroupWorld::form_with_defaults() {
  for (const size_t member : listed_) {
    BusSettings& settings = (*this)[member].settings;
    settings.node_timeout_ms = settings.manual_failover_timeout_ms = kDefaultTimeoutMs;
    settings.failover.priority = 1 + random_below(3);
    fates_[member].starts_ms = now_ms() + random_below(300);
  }
  return comes_to_rest();
}

std::vector<size_t> GroupWorld::replicas_with_data() {
  std::vector<size_t> replicas = listed_;
  std::erase_if(replicas, [this](size_t member) {
    return member == master() || (*this)[member].settings.failover.only_votes;
  });
  return replicas;
}

std::string GroupWorld::survive_one_failure() {
  if (!form_with_defaults()) return verdict();
  const std::vector<size_t> replicas = replicas_with_data();
  if (replicas.size() > 1 && chance(2)) {
    const size_t replica = replicas[random_below(replicas.size())];
    (*this)[replica].settings.replica_no_failover = true;
    step(replica, (*this)[replica].settings);
    if (!comes_to_rest()) return verdict();
  }
  const size_t leader = *master(), victim = chance(4) ? any_member() : leader;
  // With one replica the floor is 0, and the promise covers only a failure at this moment.
  const int64_t kind = random_below(kDeaf + 1);
  if (replicas.size() > 1 && kind != kDeaf) let_replicas_lag(leader, victim);
  judge_recovery(victim, fail_for_good(victim, kind));
  return verdict();
}

// The lags end at the return, but for those of the victim's links: these bytes never arrive.
void GroupWorld::let_replicas_lag(size_t leader, size_t victim) {
  const int64_t end_ms = now_ms() + random_below(2 * kDefaultTimeoutMs);
  for (const size_t replica : replicas_with_data()) {
    pass(random_below(1 + std::max<int64_t>(end_ms - now_ms(), 0) / 3));
    const int64_t ms = end_ms - now_ms();
    if (ms <= 0 || chance(4)) continue;
    if (chance(4)) {
      say(replica, "Pause");
      pause(replica, ms);
    } else {
      say(replica, "Its link is slow");
      cut(leader, replica, victim == leader || victim == replica ? kForGoodMs : ms, Port::kClients);
    }
  }
  pass(end_ms - now_ms());
}

// Returns how long the group may take to notice the failure.
int64_t GroupWorld::fail_for_good(size_t victim, int64_t kind) {
  Machine& machine = (*this)[victim];
  const auto cut_off = [&](Port port) {
    for (const size_t member : listed_) cut_between(victim, member, kForGoodMs, port);
  };
  const auto has_data = [&](size_t member) {
    return !(*this)[member].settings.failover.only_votes;
  };
  say(victim, "Failure " + std::to_string(kind));
  switch (kind) {
    case 0:
      end_process(victim, Death::kCrash, kForever);
      break;
    case 1:
      pause(victim, kForGoodMs);
      break;
    case 2:
      cut_off(Port::kBoth);
      break;
    case 3:
      cut_off(Port::kClients);
      // Behind a proxy, only the silence of several replicas shows the fault.
      if (std::ranges::count_if(listed_, has_data) <= 2 || chance(2))
        machine.silent_ports.port_ms = now_ms() + random_below(kKnockMs);
      break;
    case 8:
      machine.silent_ports.master_port_ms = now_ms() + random_below(kKnockMs);
      break;
    case 9:
    case 10:
    case 11:
      (kind == 9 ? machine.cannot_dial : machine.cannot_be_dialed) = true;
      if (kind == 11) cut_off(Port::kClients);
      break_links(victim);
      break;
    case kDeaf:
      machine.is_deaf = true;
      break;
    case 4:
    case 5:
      machine.process.fitness = Fitness::kRefusesWrites;
      machine.process.takes_requests = false;
      machine.has_broken_disk = kind == 5;
      break;
    case 6:
      machine.process.disk_hangs_until_ms = now_ms() + kForGoodMs;
      machine.process.takes_requests = false;
      pass(10'000);
      machine.process.fitness = Fitness::kDiskHangs;
      return 0;
    default:
      machine.process.takes_requests = false;
      pass(kDefaultTimeoutMs);
      machine.process.fitness = Fitness::kBusy;
      return 0;
  }
  return kDefaultTimeoutMs;
}

void GroupWorld::judge_recovery(size_t victim, int64_t noticed_after_ms) {
  const int64_t end_ms = now_ms() + noticed_after_ms + kSlackMs;
  const auto leads_to_master = [&](size_t member) {
    const GroupView* const group = (*this)[member].process.group.get();
    const Machine& machine = (*this)[member];
    const bool has_blocked_port =
        std::min(machine.silent_ports.port_ms, machine.silent_ports.master_port_ms) != kForever;
    if (has_blocked_port && !machine.settings.failover.only_votes) return !is_ready(member);
    return (member == victim && !machine.cannot_dial && !machine.cannot_be_dialed) ||
           !is_ready(member) ||
           (group->master && group->master_peer()->id == (*this)[*master()].id);
  };
  const auto has_recovered = [&] {
    return master().value_or(victim) != victim && std::ranges::all_of(listed_, leads_to_master);
  };
  clients_.forget_writes();
  while (!(has_recovered() && clients_.written().any()) && now_ms() < end_ms) {
    if (has_recovered()) clients_.request_at(*master(), 0, true);
    if (!has_recovered()) clients_.forget_writes();
    pass(10);
  }
  if (now_ms() >= end_ms) return fail("no client writes in time after one failure");
  if (!takes_writes(kDefaultTimeoutMs)) fail("the group stops again after one failure");
  if ((*this)[*master()].settings.replica_no_failover) fail("a member with priority 0 leads");
}

// A volume snapshot brings back the directory that the master had before its term.
std::string GroupWorld::return_with_old_directory() {
  if (!form_with_defaults()) return verdict();
  const size_t member = chance(2) ? *master() : replicas_with_data().front();
  Machine& machine = (*this)[member];
  end_process(member, Death::kShutdown, 0);
  const std::string old_table = machine.disk;
  machine.copy->take_snapshot("old");
  if (!comes_to_rest()) return verdict();
  const auto leads = [&] {
    if (master().value_or(member) != member)
      administer(*master(), admin_request::HandOver{machine.ip, machine.settings.port});
    return master() == member;
  };
  if (!pass_until(leads, kDefaultTimeoutMs)) fail("no handover");
  if (!comes_to_rest()) return verdict();

  const std::vector<size_t> replicas = replicas_with_data();
  const bool splits_replicas = replicas.size() > 1 && chance(2);  // Then only losses are judged.
  if (splits_replicas) {
    cut_between(replicas[0], replicas[1], 4 * kDefaultTimeoutMs, Port::kBus);
    pass(kDefaultTimeoutMs);
    cut(member, replicas[0], 2 * kDefaultTimeoutMs, Port::kClients);
    pass(kTimeoutMs);
  }
  end_process(member, Death::kOldLog, kForever);
  machine.copy->unmark_snapshot();
  machine.disk = old_table;
  machine.voted_epoch = 0;
  machine.load_ms = 0;
  start(member);
  if (!splits_replicas) judge_recovery(member, kDefaultTimeoutMs);
  comes_to_rest();
  return verdict();
}

// The links of one member, or all links, fail again and again. Only a master whose own links fail
// has to give way.
std::string GroupWorld::let_link_flap() {
  constexpr int kFlaps = 6, kFlapsToRecover = 4;
  if (!form_with_defaults()) return verdict();
  const size_t leader = *master(), victim = chance(3) ? any_member() : leader;
  const bool hits_all = chance(4);
  const int64_t down_ms = hits_all ? 1600 : 1600 + random_below(1300);
  const int64_t up_ms = hits_all ? 1500 : 200 + random_below(1500);
  for (int flap = 0; flap < kFlaps; flap++) {
    for (const size_t one : listed_) {
      for (const size_t other : listed_)
        if (one != other && (hits_all || one == victim))
          cut_between(one, other, down_ms, Port::kBoth);
    }
    const int64_t end_ms = now_ms() + down_ms + up_ms;
    if (flap >= kFlapsToRecover && !hits_all && !takes_writes(down_ms))
      fail("no client writes in time while a link flaps");
    pass(std::max<int64_t>(end_ms - now_ms(), 0));
  }
  if ((hits_all || victim != leader) && master() != leader)
    fail("the master gives way for a fault of others");
  comes_to_rest();
  return verdict();
}

// Whichever member leads refuses writes, as when all of their saves fail.
std::string GroupWorld::let_fault_follow_role() {
  if (!form_with_defaults()) return verdict();
  const size_t before = winners.size();
  for (const int64_t end_ms = now_ms() + 120'000; now_ms() < end_ms; pass(100)) {
    for (const size_t member : listed_)
      (*this)[member].process.fitness =
          master() == member ? Fitness::kRefusesWrites : Fitness::kFit;
  }
  if (winners.size() == before) fail("the master never gives way");
  if (winners.size() - before > 3 * listed_.size()) fail("the role goes round in circles");
  return verdict();
}

// The master is idle, so all replicas have the same data.
std::string GroupWorld::elect_by_priority() {
  if (!form_with_defaults()) return verdict();
  const auto priority_of = [this](size_t member) {
    return (*this)[member].settings.failover.priority;
  };
  const size_t leader = *master(), best = std::ranges::min(replicas_with_data(), {}, priority_of);
  has_writers_ = false;
  pass(kTimeoutMs);
  if (chance(2)) {
    end_process(leader, Death::kCrash, kForever);
  } else {
    stop(leader);
  }
  if (!pass_until([&] { return master().value_or(leader) != leader; }, 2 * kDefaultTimeoutMs) ||
      priority_of(*master()) != priority_of(best))
    fail("the replica with the lowest priority does not take over");
  return verdict();
}

}  // namespace cobnut::cluster
