// The faults of a whole cluster, and which of them its promise covers.
#include "tests/simulator/world.h"

namespace cobnut::cluster {

std::optional<size_t> World::pick(const std::function<bool(size_t)>& fits) {
  std::vector<size_t> fitting;
  for (size_t i = 0; i < size(); i++)
    if (is_running(i) && fits(i)) fitting.push_back(i);
  if (fitting.empty()) return std::nullopt;
  return fitting[random_below(fitting.size())];
}

std::optional<size_t> World::pick_voter() {
  return pick([this](size_t i) { return has_slots(i); });
}

std::optional<size_t> World::pick_mate(size_t machine) {
  const std::string replica_set = replica_set_of(*this, machine);
  return pick([&](size_t i) { return i != machine && replica_set_of(*this, i) == replica_set; });
}

std::vector<size_t> World::replica_set_around(size_t machine) {
  std::vector<size_t> members = {machine};
  for (size_t i = 0; i < size() && (*this)[machine].is_alive(); i++) {
    if (i != machine && (*this)[i].is_alive() &&
        replica_set_of(*this, i) == replica_set_of(*this, machine))
      members.push_back(i);
  }
  return members;
}

// Each list that names the victim must have a backup to spare. A copy that has gone to another
// replica set, or a master that never had a backup, is the cluster's own doing and no excuse.
bool World::bears_loss_of(size_t victim) {
  if (shape_.backup_count == 0) return false;
  if (!fates_[victim].has_had_backup) return true;
  const auto is_hurt = [&](const NodeId& id, const Roster& roster) {
    for (size_t i = 0; i < size(); i++) {
      const Machine& machine = (*this)[i];
      if (machine.id != id.bytes() || !machine.is_alive()) continue;
      const bool is_member = replica_set_of(*this, i) == roster.replica_set.bytes();
      return is_member ? !machine.process.backups.is_whole : i == reset_machine_;
    }
    return true;
  };
  const NodeId victim_id((*this)[victim].id);
  for (size_t i = 0; i < size(); i++) {
    const Roster* const roster = (*this)[i].copy->newest().roster.get();
    for (const CopyList& list : roster != nullptr ? roster->lists : std::vector<CopyList>()) {
      const size_t hurt = std::ranges::count_if(
          list.copies, [&](const NodeId& id) { return id != victim_id && is_hurt(id, *roster); });
      if (contains(list.copies, victim_id) && hurt >= list.backups()) return false;
    }
  }
  return true;
}

int64_t World::fault_ms() {
  const int64_t ms = random_below(chance(3) ? kTimeoutMs / 2 : 4 * kTimeoutMs);
  faults_end_ms_ = std::max(faults_end_ms_, now_ms() + ms);
  return ms;
}

// A stranger is an empty node with a new id, at the address of the victim. The node that it
// replaces never returns, so most masters must be left.
void World::crash(size_t victim, bool wants_stranger) {
  Machine& machine = (*this)[victim];
  if (!machine.is_alive()) return;
  const bool may_lose = bears_loss_of(victim);
  const bool is_stranger = (wants_stranger || chance(8)) && may_lose && !had_stranger_ &&
                           leaves_ == 0 && cached_view(victim)->size >= 3;
  const bool has_synced_log = shape_.backup_count == 0 || !machine.copy->is_hurt_by_crash();
  Death death = is_stranger || (may_lose && chance(3)) ? Death::kWipedData : Death::kCrash;
  if (!may_lose && !has_synced_log) death = Death::kShutdown;
  if (may_lose && !is_stranger && fates_[victim].has_had_backup &&
      machine.copy->has_snapshot(replica_set_of(*this, victim)) && chance(2)) {
    death = Death::kOldLog;
    counts_.old_logs++;
  }
  counts_.data_losses +=
      death == Death::kShutdown || (death == Death::kCrash && has_synced_log) ? 0 : 1;
  end_process(victim, death);
  if (!is_stranger) return;
  say(victim, "A stranger takes the address");
  had_stranger_ = true;
  counts_.strangers++;
  lost_ids_.push_back(machine.id);
  machine.disk.clear();
  fates_[victim].has_had_backup = false;
  fates_[victim].starts_ms = now_ms() + random_below(kTimeoutMs);
}

void World::end_process(size_t machine, Death death) {
  say(machine, "Death " + std::to_string(static_cast<int>(death)));
  kill(machine, death);
  Fate& fate = fates_[machine];
  fate = {.starts_ms = now_ms() + (fate.stops ? random_below(kTimeoutMs / 5) : fault_ms()),
          .has_had_backup = fate.has_had_backup};
}

void World::stop(size_t machine) {
  if (!is_running(machine) || std::exchange(fates_[machine].stops, true)) return;
  say(machine, "SIGTERM");
  counts_.stops++;
  step(machine, input::Stop{});
}

void World::partition(const std::vector<size_t>& side, Port port) {
  const int64_t ms = fault_ms(), direction = random_below(5);
  std::string text = "Partition of port " + std::to_string(static_cast<int>(port)) +
                     ", direction " + std::to_string(direction) + ", for " + std::to_string(ms) +
                     " ms:";
  for (const size_t inside : side) {
    text += " #" + std::to_string(inside);
    for (size_t outside = 0; outside < size(); outside++) {
      if (std::ranges::count(side, outside) != 0) continue;
      if (direction != 0) cut(inside, outside, ms, port);
      if (direction != 1) cut(outside, inside, ms, port);
    }
  }
  counts_.partitions++;
  say(side.front(), text);
}

void World::strike(size_t victim) {
  if (!is_running(victim)) return;
  if (shape_.has_store && chance(2)) strike_session(victim);
  const auto port = static_cast<Port>(1 + random_below(3));
  switch (random_below(12)) {
    case 0:
    case 1:
    case 2:
      return crash(victim);
    case 3:
      return stop(victim);
    case 4:
      say(victim, "Pause");
      return pause(victim, fault_ms());
    case 5:
    case 6:
      return partition({victim}, port);
    case 7:
      return partition(replica_set_around(victim), port);
    case 8:
      say(victim, "Links break");
      return break_links(victim);
    case 9:
      delay_ms_max = 1 + random_below(kTimeoutMs / 20);
      save_ms = 1 + random_below(kTimeoutMs / 20);
      (*this)[victim].clock_error_ms = random_below(20 * kTimeoutMs) - 10 * kTimeoutMs;
      return say(victim, "The network and the disks are slow, and this clock jumps");
    default: {
      const size_t heir = is_master(victim) ? pick_mate(victim).value_or(victim) : victim;
      say(heir, "CLUSTER FAILOVER");
      administer(heir, admin_request::Failover{admin_request::Failover::How::kAgreed});
    }
  }
}

// The two masters of a slot migration.
void World::strike_pair(size_t source, size_t target) {
  switch (random_below(6)) {
    case 0:
      return partition({source, target}, Port::kBus);
    case 1:
      partition(replica_set_around(target), chance(2) ? Port::kBus : Port::kBoth);
      return strike(source);
    case 2:
      partition(replica_set_around(source), chance(2) ? Port::kBus : Port::kBoth);
      return strike(target);
    case 3:
      strike(source);
      return strike(target);
    default:
      return strike(chance(2) ? source : target);
  }
}

}  // namespace cobnut::cluster
