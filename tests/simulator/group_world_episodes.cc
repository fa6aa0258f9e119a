// What operators do to a failover group, and the faults that aim at one of its rules.
#include <algorithm>

#include "tests/simulator/group_world.h"

namespace cobnut::cluster {

void GroupWorld::episode() {
  const int64_t kind = random_below(32);
  if (kind < 16) return strike_some();
  if (kind < 22) return change_members();
  if (!comes_to_rest()) return;
  if (kind < 24) return crash_master_and_backup();
  if (kind < 26) return outlive_minority();
  if (kind < 27) return cut_off_one_replica();
  if (kind < 29) return update_without_volumes();
  if (kind < 30) return lose_most_members();
  return kind < 31 ? lose_everything() : restore_one_member();
}

// A fault often comes just when the one before leads to an election.
void GroupWorld::strike_some() {
  for (int64_t faults = 1 + random_below(4); faults > 0; faults--) {
    strike(chance(2) ? master().value_or(any_member()) : any_member());
    pass((chance(2) ? kTimeoutMs : 0) + random_below(chance(2) ? kTimeoutMs / 10 : kTimeoutMs));
  }
}

// One replica misses the last writes. Then the two servers that have them fail together.
void GroupWorld::crash_master_and_backup() {
  const size_t leader = *master(), backup = any_member();
  for (const size_t member : listed_)
    if (member != leader && member != backup)
      cut_between(leader, member, kTimeoutMs, Port::kClients);
  pass(kTimeoutMs / 2);
  crash(backup, random_below(kTimeoutMs / 5));
  crash(leader, random_below(kTimeoutMs / 5));
  pass(2 * kTimeoutMs);
}

// The group must serve again while the largest minority that it can bear stays away.
void GroupWorld::outlive_minority() {
  std::vector<size_t> victims = {*master()};
  while (victims.size() < (listed_.size() - 1) / 2) {
    const size_t member = any_member();
    if (std::ranges::count(victims, member) == 0) victims.push_back(member);
  }
  for (const size_t victim : victims) crash(victim, kForever);
  if (!takes_writes(6 * kTimeoutMs)) fail("the majority does not serve");
  for (const size_t victim : victims) fates_[victim].starts_ms = now_ms();
}

// The master is away for a while, during which no replica may run. Then it reaches all but one,
// which still has the news that the master has failed.
void GroupWorld::cut_off_one_replica() {
  pass(8 * kTimeoutMs);  // A master may give way if it has had an earlier gap within this time.
  const size_t leader = *master(), replica = any_member();
  const uint64_t epoch = view(leader).current_epoch;
  const auto allow_elections = [this](bool allows) {
    for (const size_t member : listed_) {
      (*this)[member].settings.replica_no_failover = !allows;
      step(member, (*this)[member].settings);
    }
  };
  has_writers_ = chance(2);
  allow_elections(false);
  pass(kTimeoutMs / 2);  // The master hears of that.
  for (const size_t member : listed_)
    if (member != leader)
      cut_between(leader, member, (member == replica ? 10 : 2) * kTimeoutMs, Port::kBus);
  pass(4 * kTimeoutMs);
  allow_elections(true);
  pass(3 * kTimeoutMs);
  if (!takes_writes(2 * kTimeoutMs) || view(leader).current_epoch != epoch)
    fail("one cut link disturbs a master that most members hear");
}

// The master hears the others for a little longer than they hear it, so they have vouched for it
// after its lease ran out. Later it reaches all but its successor, and they have forgotten it.
std::string GroupWorld::remove_cut_off_master() {
  form();
  if (!comes_to_rest()) return verdict();
  const size_t leader = *master();
  std::erase(listed_, leader);
  for (const size_t member : listed_) cut(leader, member, 8 * kTimeoutMs);
  pass(kTimeoutMs * 9 / 10);
  for (const size_t member : listed_) {
    cut(member, leader, 7 * kTimeoutMs);
    set_peers(member);
  }
  if (!pass_until([this] { return is_at_rest(); }, 6 * kTimeoutMs)) fail("the master stays in");
  if (has_failed()) return verdict();
  cut_between(leader, *master(), 14 * kTimeoutMs, Port::kBoth);
  pass(12 * kTimeoutMs);
  return verdict();
}

// While one member is cut off, a newcomer becomes the master and dies. Another member dies too, so
// the election needs the vote of the one that was away.
std::string GroupWorld::let_member_miss_term() {
  form();
  if (!comes_to_rest()) return verdict();
  std::vector<size_t> replicas = listed_;
  std::erase(replicas, *master());
  const size_t absent = replicas[0], newcomer = replicas[1], victim = replicas[2];
  for (const size_t member : listed_) cut_between(absent, member, 12 * kTimeoutMs, Port::kBoth);
  lose_disk(newcomer, 0);
  pass(8 * kTimeoutMs);
  administer(master().value_or(victim),
             admin_request::HandOver{(*this)[newcomer].ip, (*this)[newcomer].settings.port});
  if (!pass_until([&] { return master() == newcomer; }, 2 * kTimeoutMs)) fail("no handover");
  pass(kTimeoutMs);
  for (const size_t member : {newcomer, victim}) end_process(member, Death::kCrash, kForever);
  if (!takes_writes(15 * kTimeoutMs)) fail("the majority does not serve");
  return verdict();
}

// The operator adds, removes or exchanges members, and sets the option at one server after the
// other.
void GroupWorld::change_members() {
  if (!comes_to_rest()) return;
  std::vector<size_t> concerned = listed_;
  for (size_t i = 0; i < size() && listed_.size() < kFailoverPeersMax; i++) {
    if ((*this)[i].is_alive() || fates_[i].starts_ms != kForever || chance(2)) continue;
    listed_.push_back(i);
    concerned.push_back(i);
    (*this)[i].settings.failover.only_votes = false;
    counts_.additions++;
  }
  while (listed_.size() > kFailoverPeersMin && chance(2)) {
    const auto leaver =
        listed_.begin() + random_below(std::min(listed_.size(), concerned.size() - 1));
    // New servers that list only each other would form a group of their own.
    const auto is_old = [this](size_t member) { return !(*this)[member].id.empty(); };
    if (is_old(*leaver) && std::ranges::count_if(listed_, is_old) == 1) break;
    listed_.erase(leaver);
    counts_.removals++;
  }
  // The group changes only if a member that can lead gets the new option.
  const bool keeps_leader = std::ranges::any_of(listed_, [this](size_t member) {
    return is_ready(member) && !(*this)[member].settings.failover.only_votes;
  });
  for (; !concerned.empty(); pass(random_below(kTimeoutMs / 3))) {
    const auto next = concerned.begin() + random_below(concerned.size());
    const size_t machine = *next;
    concerned.erase(next);
    const bool is_listed = std::ranges::count(listed_, machine) != 0;
    if (!is_listed && chance(2) && keeps_leader) continue;  // A member that goes need not be told.
    say(machine, "It gets the new failover-peers");
    set_peers(machine);
    if (is_listed && !(*this)[machine].is_alive()) fates_[machine].starts_ms = now_ms();
    if (chance(4)) strike(master().value_or(machine));
  }
  if (chance(2)) strike_some();
  if (!comes_to_rest()) return;
  pass(random_below(2 * kTimeoutMs));
  for (size_t i = 0; i < size(); i++)
    if (std::ranges::count(listed_, i) == 0 && !(*this)[i].id.empty()) lose_disk(i, kForever);
}

// Like Kubernetes, the operator looks only at the readiness of the server that was last replaced.
void GroupWorld::update_without_volumes() {
  counts_.rolling_updates++;
  snapshot_ms_max = 1 + random_below(chance(2) ? 3 * kTimeoutMs : kTimeoutMs / 10);
  for (const size_t member : listed_) {
    stop(member);
    fates_[member].has_no_volume = true;
    const auto has_returned = [&] { return !fates_[member].stops && is_ready(member); };
    if (!pass_until(has_returned, 30 * kTimeoutMs)) return fail("a rolling update never ends");
  }
  snapshot_ms_max = kTimeoutMs / 10;
}

// The group must wait until the operator takes over. Some members return later with their old data.
void GroupWorld::lose_most_members() {
  std::vector<size_t> others = listed_;
  for (size_t i = 0; i < others.size(); i++) std::swap(others[i], others[random_below(i + 1)]);
  const size_t survivor = others.back();
  others.pop_back();
  if ((*this)[survivor].settings.failover.only_votes) return;
  const size_t lost = (listed_.size() + 1) / 2;
  for (size_t i = 0; i < others.size(); i++) {
    i < lost ? lose_disk(others[i], random_below(6 * kTimeoutMs))
             : end_process(others[i], Death::kCrash, 4 * kTimeoutMs + random_below(4 * kTimeoutMs));
  }
  pass(2 * kTimeoutMs);
  if (takes_writes(kTimeoutMs)) return fail("a minority serves");
  std::string answer = administer(survivor, admin_request::FoundGroup{});
  say(survivor, "FAILOVER TAKEOVER: " + answer);
  while (answer.find("is loading") != std::string::npos && !has_failed()) {
    pass(kTimeoutMs / 10);
    answer = administer(survivor, admin_request::FoundGroup{});
  }
  if (answer != "OK") return fail("the survivor cannot take over: " + answer);
  counts_.takeovers++;
  forget_writes_after(survivor);
  comes_to_rest();
}

// All members return without data, and some of them with their nodes.conf.
void GroupWorld::lose_everything() {
  counts_.new_starts++;
  for (const size_t member : listed_) {
    const int64_t away_ms = random_below(2 * kTimeoutMs);
    chance(2) ? lose_disk(member, away_ms) : end_process(member, Death::kWipedData, away_ms);
  }
  forget_writes_after(listed_.front());
  comes_to_rest();
}

// The operator has put a backup into an empty directory, but has not stopped the other members.
void GroupWorld::restore_one_member() {
  const size_t member = any_member();
  Machine& machine = (*this)[member];
  if (!machine.copy->newest().has_keys()) return;
  end_process(member, Death::kShutdown, random_below(kTimeoutMs));
  machine.disk.clear();
  machine.id.clear();
  fates_[member].is_restored = fates_[member].is_new = true;
  if (!pass_until([&] { return !fates_[member].is_restored; }, 6 * kTimeoutMs))
    fail("the group replaces the data of a restored member");
}

}  // namespace cobnut::cluster
