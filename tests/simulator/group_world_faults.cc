// The faults of a failover group, and which of them its promise covers.
#include <algorithm>
#include <utility>

#include "cluster/failover/membership_record.h"
#include "cluster/nodes_text.h"
#include "tests/simulator/group_world.h"

namespace cobnut::cluster {

bool GroupWorld::is_running(size_t machine) {
  return (*this)[machine].is_alive() && now_ms() >= (*this)[machine].process.paused_until_ms;
}

std::optional<size_t> GroupWorld::master() {
  std::optional<size_t> newest;
  for (size_t i = 0; i < size(); i++) {
    const GroupView* const group = (*this)[i].process.group.get();
    if (group != nullptr && group->is_master() &&
        (!newest || group->epoch > (*this)[*newest].process.group->epoch))
      newest = i;
  }
  return newest;
}

std::optional<size_t> GroupWorld::machine_with(const NodeId& id) {
  for (size_t i = 0; i < size(); i++)
    if ((*this)[i].id == id.bytes()) return i;
  return std::nullopt;
}

// Each list that names the victim must have a backup to spare. Restored keys have none at first.
bool GroupWorld::bears_loss_of_data(size_t victim) {
  const Change& data = (*this)[victim].copy->newest();
  if (data.has_keys() && data.roster == nullptr) return false;
  const NodeId victim_id((*this)[victim].id);
  const auto is_hurt = [&](const NodeId& id) {
    const std::optional<size_t> machine = machine_with(id);
    if (id == victim_id) return false;
    if (!machine || !(*this)[*machine].is_alive()) return true;
    const Machine& copy = (*this)[*machine];
    return copy.process.is_loading || !copy.process.backups.is_whole ||
           copy.copy->newest().roster == nullptr;
  };
  for (size_t i = 0; i < size(); i++) {
    const Roster* const roster = (*this)[i].copy->newest().roster.get();
    for (const CopyList& list : roster != nullptr ? roster->lists : std::vector<CopyList>()) {
      const size_t hurt = std::ranges::count_if(list.copies, is_hurt);
      if (contains(list.copies, victim_id) && hurt >= list.backups()) return false;
    }
  }
  return true;
}

// A majority of each list must keep their ids. A server that is new may get onto a list at any
// time.
bool GroupWorld::bears_loss_of_id(size_t victim) {
  const auto is_new = [&](size_t member) { return member == victim || fates_[member].is_new; };
  if (2 * static_cast<size_t>(std::ranges::count_if(listed_, is_new)) >= listed_.size())
    return false;
  const auto is_lost = [&](const NodeId& id) {
    return machine_with(id).value_or(victim) == victim;
  };
  const auto keeps_majority = [&](const NodeIds& list) {
    return 2 * static_cast<size_t>(std::ranges::count_if(list, is_lost)) < list.size();
  };
  for (size_t i = 0; i < size(); i++) {
    Result<ClusterView> table = (*this)[i].is_alive() ? view(i) : read_nodes_conf((*this)[i].disk);
    if (!table.ok()) continue;
    if (!std::ranges::all_of(read_membership(table->failover).value().members.lists,
                             keeps_majority))
      return false;
    // A copy that lags is elected by the lists of its own roster.
    const Roster* const roster = (*this)[i].copy->newest().roster.get();
    if (roster != nullptr &&
        !std::ranges::all_of(roster->lists, keeps_majority, &CopyList::witnesses))
      return false;
  }
  return true;
}

int64_t GroupWorld::fault_ms() {
  const int64_t ms = random_below(chance(3) ? kTimeoutMs / 2 : 4 * kTimeoutMs);
  faults_end_ms_ = std::max(faults_end_ms_, now_ms() + ms);
  return ms;
}

// The machine loses as much as the promise covers.
void GroupWorld::crash(size_t victim, int64_t away_ms) {
  const Machine& machine = (*this)[victim];
  if (!machine.is_alive()) return;
  const bool may_lose = bears_loss_of_data(victim);
  if (may_lose && chance(3) && bears_loss_of_id(victim)) return lose_disk(victim, away_ms);
  Death death = may_lose && chance(4) ? Death::kWipedData : Death::kCrash;
  if (!may_lose && !machine.process.is_loading && machine.copy->is_hurt_by_crash())
    death = Death::kShutdown;
  if (!may_lose && machine.process.is_loading) return;
  end_process(victim, death, away_ms);
}

void GroupWorld::end_process(size_t machine, Death death, int64_t away_ms) {
  say(machine, "Death " + std::to_string(static_cast<int>(death)));
  kill(machine, death);
  fates_[machine] = {.starts_ms = away_ms == kForever ? kForever : now_ms() + away_ms,
                     .is_new = fates_[machine].is_new};
}

void GroupWorld::lose_disk(size_t machine, int64_t away_ms) {
  counts_.lost_disks++;
  end_process(machine, Death::kWipedData, away_ms);
  say(machine, "Its disk is lost");
  (*this)[machine].disk.clear();
  (*this)[machine].id.clear();
  fates_[machine].is_new = true;
}

void GroupWorld::stop(size_t machine) {
  if (!is_running(machine) || (*this)[machine].process.is_loading ||
      std::exchange(fates_[machine].stops, true))
    return;
  say(machine, "SIGTERM");
  step(machine, input::Stop{});
}

void GroupWorld::cut_between(size_t one, size_t other, int64_t ms, Port port) {
  cut(one, other, ms, port);
  cut(other, one, ms, port);
  faults_end_ms_ = std::max(faults_end_ms_, now_ms() + ms);
}

// Two in five partitions are one-sided, and some leave a bridge between the sides.
void GroupWorld::partition(const std::vector<size_t>& side, int64_t ms) {
  const auto port = static_cast<Port>(1 + random_below(3));
  const int64_t direction = random_below(5);
  const size_t bridge = chance(3) ? any_member() : size();
  std::string text = "Partition of port " + std::to_string(static_cast<int>(port)) +
                     ", direction " + std::to_string(direction) + ", bridge #" +
                     std::to_string(bridge) + ", for " + std::to_string(ms) + " ms:";
  for (const size_t inside : side) {
    text += " #" + std::to_string(inside);
    for (size_t outside = 0; outside < size(); outside++) {
      if (std::ranges::count(side, outside) != 0 || outside == bridge) continue;
      if (direction != 0) cut(inside, outside, ms, port);
      if (direction != 1) cut(outside, inside, ms, port);
    }
  }
  counts_.partitions++;
  say(side.front(), text);
}

// It still takes requests, so that a master which gives way has writes in flight.
void GroupWorld::impair(size_t victim) {
  Machine::Process& process = (*this)[victim].process;
  const int64_t end_ms = now_ms() + fault_ms();
  process.fitness = chance(2) ? Fitness::kRefusesWrites : Fitness::kDiskHangs;
  if (process.fitness == Fitness::kDiskHangs && chance(2)) process.disk_hangs_until_ms = end_ms;
  say(victim, "It " + std::string(describe_impairment(process.fitness)));
  at(end_ms, victim, [&process] { process.fitness = Fitness::kFit; });
}

// A firewall or DNS fails in one direction.
void GroupWorld::block(size_t victim) {
  Machine& machine = (*this)[victim];
  const int64_t kind = random_below(3);
  say(victim, "Block " + std::to_string(kind));
  if (kind == 0) {
    machine.silent_ports.master_port_ms = now_ms();
  } else {
    (kind == 1 ? machine.cannot_dial : machine.cannot_be_dialed) = true;
    break_links(victim);
  }
  machine.blocked_until_ms = now_ms() + fault_ms();
}

void GroupWorld::strike(size_t victim) {
  if (!is_running(victim)) return;
  switch (random_below(15)) {
    case 0:
    case 1:
    case 2:
      return crash(victim, fault_ms());
    case 3:
      return stop(victim);
    case 4:
      say(victim, "Pause");
      counts_.pauses++;
      return pause(victim, fault_ms());
    case 5:
    case 6:
    case 7:
      return partition({victim}, fault_ms());
    case 8:
      return partition({victim, any_member()}, fault_ms());
    case 9:
      say(victim, "Links break");
      break_links(victim);
      if (chance(2)) partition({victim}, fault_ms());
      return;
    case 10:
      delay_ms_max = 1 + random_below(kTimeoutMs / 20);
      save_ms = 1 + random_below(kTimeoutMs / 20);
      (*this)[victim].clock_error_ms = random_below(20 * kTimeoutMs) - 10 * kTimeoutMs;
      return say(victim, "The network and the disks are slow, and this clock jumps");
    case 11:
    case 12:
      return impair(victim);
    case 13:
      return block(victim);
    default: {
      const std::string answer =
          administer(victim, admin_request::HandOver{.is_called_off = chance(5)});
      counts_.handovers += answer == "OK" ? 1 : 0;
      say(victim, "FAILOVER: " + answer);
    }
  }
}

}  // namespace cobnut::cluster
