#include "cluster/backups/leader.h"

#include "base/assert.h"
#include "cluster/backups/floor.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/link_gaps.h"
#include "cluster/failover/member_changes.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

// A replica that lags this long leaves the in-sync set. The limit is above one second, because an
// idle replica sends an ACK only once a second.
constexpr int64_t kDropAfterMs = 2000;
constexpr int64_t kTellAgainMs = 250;
constexpr size_t kWitnessesMin = 3;

// Removes the replicas whose links flap from the in-sync set, because writes would wait for them
// during each outage. They stay if fewer than the minimum (floor_of()) would remain.
void leave_out_unsteady(const BusContext& bus, CopyList& list) {
  NodeIds steady = list.copies;
  std::erase_if(steady, [&](const NodeId& id) { return is_unsteady_member(bus, id); });
  if (steady.size() < list.copies.size() && steady.size() > floor_of(bus, list))
    list.copies = std::move(steady);
}

// Returns an in-sync set with the current settings and witnesses, whose only node is this master.
CopyList list_without_replicas(const BusContext& bus) {
  CopyList list = {{bus.myself().id}, static_cast<size_t>(bus.settings.backup_count)};
  if (bus.rules.members_vote) {
    list.witnesses = wanted_members(bus);
    list.backup_count = backup_count_for(bus.settings.failover, list.witnesses.size());
  } else if (NodeIds voters = cobnut_voters(bus); voters.size() >= kWitnessesMin) {
    list.witnesses = std::move(voters);
  }
  return list;
}

// Returns the in-sync sets with which a failover group starts. They include every reachable member
// that holds data, so that even the first write is replicated.
std::vector<CopyList> first_lists_of_members(const BusContext& bus) {
  std::vector<CopyList> lists;
  for (const NodeIds& members : bus.failover.membership.members.lists) {
    CopyList list = {
        {bus.myself().id}, backup_count_for(bus.settings.failover, members.size()), members};
    for (const Peer& peer : bus.failover.peers)
      if (peer.answers && !peer.report.only_votes && contains(members, peer.id))
        add_once(list.copies, peer.id);
    raise_to_floor(bus, {}, list);
    lists.push_back(std::move(list));
  }
  return lists;
}

// Returns true if `peer` is connected, and the cluster's node table also lists it as our replica.
// Only such nodes may be in-sync, since a master that restarts empty asks only them for its data.
bool is_own_replica(const BusContext& bus, const PeerInfo& peer) {
  const Node* const node = bus.members.find(peer.id.bytes());
  return peer.is_linked && node != nullptr && node->master == &bus.myself();
}

// Returns the in-sync sets of the membership record that turns synchronous replication on. A
// replica without that record could be elected by Redis's rules, and lose writes. So all replicas
// must acknowledge it. An extra first set ensures that: its backup_count of 0 means "all nodes".
std::vector<CopyList> first_lists_of_replicas(const BusContext& bus) {
  CopyList list = list_without_replicas(bus);
  for (const PeerInfo& peer : bus.replication.copy.peers) {
    if (list.backup_count > 0 && is_own_replica(bus, peer) && peer.late_ms < kDropAfterMs)
      list.copies.push_back(peer.id);
  }
  std::sort(list.copies.begin(), list.copies.end());
  if (list.copies.size() == 1) return {list};
  return {{list.copies}, list};
}

std::vector<CopyList> first_lists(const BusContext& bus) {
  if (bus.rules.roster_follows_members) return first_lists_of_members(bus);
  return first_lists_of_replicas(bus);
}

// Returns true if the node has failed on the cluster bus. It then cannot take part in an election,
// even if its replication link still works.
bool is_dead(const BusContext& bus, const NodeId& copy) {
  const Node* const node = bus.members.find(copy.bytes());
  return node != nullptr && node->is_failed() && !fresh_status(bus, copy);
}

bool asks_to_go(const BusContext& bus, const NodeId& copy) {
  const BackupMessage* const status = last_status(bus, copy);
  return status != nullptr && status->wants_out;
}

// Returns true while a relay hands its role to a successor. A relay is a master that was elected
// only to pass on its data. If it wrote now, the successor would lag and lose the election.
bool relays_now(const BusContext& bus) {
  constexpr int64_t kPauseFollowsMs = 100;
  return bus.copy.is_relay() &&
         (bus.paused_offset || bus.since(bus.copy.relay_ordered_ms) < kPauseFollowsMs);
}

std::string describe(const Roster& roster) {
  const CopyList& list = roster.lists.back();
  return "In-sync replica set " + std::to_string(roster.version.epoch) + "." +
         std::to_string(roster.version.serial) +
         (roster.lists.size() > 1 ? " is changing to " : " has ") + "the nodes " +
         joined(list.copies) + ", " + std::to_string(list.backups()) +
         " of them as synchronous replicas, and " + std::to_string(list.witnesses.size()) +
         " witnesses";
}

}  // namespace

void Leader::begin_term(BusContext& bus, uint64_t epoch) {
  const Roster& last = *bus.copy.roster;
  Roster first = last.without(forgotten_nodes(bus, last)).of_winner(bus.myself().id, epoch);
  if (first.lists.empty()) return begin_anew(bus);
  const NodeId predecessor = last.master;
  const BackupMessage* const status = last_status(bus, predecessor);
  const bool has_resigned = (status != nullptr && status->has_resigned) ||
                            is_resignation_passed_on(bus, last.version.epoch);
  write(bus, std::move(first), true);
  bus.copy.resigned_master = has_resigned ? predecessor : NodeId();
  bus.copy.has_won_term = true;
}

void Leader::begin_anew(BusContext& bus) {
  bus.current_epoch = std::max(bus.current_epoch, bus.copy.promise.epoch()) + 1;
  Roster first = {{bus.current_epoch, 1}, bus.copy.replica_set, bus.myself().id, first_lists(bus)};
  write(bus, std::move(first), true);
  bus.actions->roster->gives_up_writes = true;
  bus.copy.has_won_term = false;
  bus.copy.relays_since_ms = kNever;
}

void Leader::write(BusContext& bus, Roster roster, bool is_first) {
  CopyState& copy = bus.copy;
  // Only a master writes membership records. Its first record after an election sets its epoch.
  // Each later record must have that epoch, and the master must not have been deposed.
  ASSERT(bus.myself().is_master() && !roster.lists.empty());
  ASSERT(is_first || !copy.is_deposed());
  ASSERT(is_first || roster.version.epoch == copy.term);
  bus.note(describe(roster));
  if (is_first) {
    *this = {};
    began_ms_ = bus.now_ms;
    copy.term = roster.version.epoch;
    copy.promise.follow(copy.term);
    copy.deposed_ms = kNever;
    copy.is_outdated = copy.has_settled = copy.has_resigned = false;
    copy.trust = Trust::kAll;
  }
  if (std::exchange(copy.is_ruled, roster.has_backups()) != roster.has_backups() || is_first)
    bus.changed();
  round_.reset();
  told_ms_ = kNever;
  copy.roster = std::make_shared<const Roster>(std::move(roster));
  std::optional<action::WriteRoster>& action = bus.actions->roster;
  action = {copy.roster, is_first || (action && action->is_first),
            action && action->gives_up_writes};
  tick_fast(bus);
}

void Leader::end(BusContext& bus) {
  *this = {};
  bus.copy.term = 0;
  bus.copy.deposed_ms = bus.copy.relays_since_ms = kNever;
  bus.copy.is_outdated = bus.copy.has_resigned = false;
  bus.actions->roster.reset();
}

void Leader::advance(BusContext& bus) {
  const CopyState& copy = bus.copy;
  const CopyInfo& info = bus.replication.copy;
  if (copy.term == 0) round_.reset();
  if (copy.is_ruled && copy.term == 0) return depose(bus, "it has restarted, or is in a new shard");
  if (copy.is_deposed() || !bus.can_save) return;
  if (!copy.is_ruled && bus.settings.backup_count > 0) {
    const bool prepares_for_slots = bus.rules.slots_move && !info.peers.empty();
    if (bus.myself().has_slots() || prepares_for_slots) begin_anew(bus);
    return;
  }
  if (copy.term == 0) return;
  const std::shared_ptr<const Roster> in_data = own_roster_in_data(bus);
  if (!round_ && in_data != nullptr && in_data->version == copy.roster->version)
    round_.emplace(*copy.roster, info.roster_position);
  if (!round_) return;
  tell_witnesses(bus);
  if (!copy.is_ruled) return;
  const Bytes reason = reason_to_be_elected(bus);
  if (!reason.empty()) return depose(bus, reason);
  if (!relays_now(bus)) change_roster(bus);
}

// Sends the version of the newest in-sync set to the tie-breakers (witnesses) and other voters.
// They then refuse any candidate that has an older version.
void Leader::tell_witnesses(BusContext& bus) {
  if (bus.since(told_ms_) < kTellAgainMs || !round_->may_tell_witnesses(bus.replication.copy.acks))
    return;
  told_ms_ = bus.now_ms;
  const Roster& roster = round_->roster();
  NodeIds witnesses = roster.witnesses();
  for (const NodeId& voter : cobnut_voters(bus)) add_once(witnesses, voter);
  for (const NodeId& witness : witnesses) {
    if (contains(round_->stored_by(), witness) || contains(refused_by_, witness)) continue;
    send_backup_message(bus, witness,
                        {.kind = BackupMessage::Kind::kTellRoster,
                         .replica_set = roster.replica_set,
                         .data_version = {.roster = roster.version},
                         .has_backups = roster.has_backups()});
  }
}

void Leader::take_stored(BusContext& bus, const NodeId& witness, const BackupMessage& message) {
  if (message.is_granted && round_) round_->take_stored(witness, message.data_version.roster);
  if (!message.is_granted && message.promise > bus.copy.term) add_once(refused_by_, witness);
  bus.has_changed = true;
}

// Returns why this master must be re-elected, or an empty text. A node that has accepted a
// candidate's later epoch ignores this master, even if that candidate has lost.
Bytes Leader::reason_to_be_elected(BusContext& bus) {
  const Roster& roster = round_->roster();
  if (!refused_by_.empty()) {
    NodeIds helpers = roster.witnesses();
    std::erase_if(helpers, [&](const NodeId& id) {
      const Node* const node = bus.members.find(id.bytes());
      return contains(refused_by_, id) || node == nullptr || node->is_failing();
    });
    if (round_->is_refused(helpers)) return "its witnesses have accepted a later epoch";
  }
  const bool is_ignored = std::ranges::any_of(bus.copy.statuses, [&](const auto& entry) {
    const BackupMessage* const status = fresh_status(bus, entry.first);
    return status != nullptr && status->role == BackupMessage::Role::kReplica &&
           status->promise > bus.copy.term;
  });
  if (!is_ignored) ignored_ms_ = kNever;
  if (is_ignored && ignored_ms_ == kNever) ignored_ms_ = bus.now_ms;
  if (!is_ignored || bus.since(ignored_ms_) < turn_ms(bus) / 2) return {};
  // Seek re-election only if all in-sync nodes are reachable, since the election may wait for them.
  const bool all_live = std::ranges::all_of(roster.copies(), [&](const NodeId& id) {
    return id == bus.myself().id || fresh_status(bus, id) != nullptr;
  });
  return all_live ? "a replica has accepted a later epoch" : Bytes();
}

void Leader::change_roster(BusContext& bus) {
  const Roster& roster = round_->roster();
  if (const NodeIds gone = forgotten_nodes(bus, roster); !gone.empty()) {
    Roster rest = roster.without(gone);
    rest.version.serial++;
    return rest.lists.empty() ? begin_anew(bus) : write(bus, std::move(rest), false);
  }
  if (round_->may_end_change(bus.replication.copy.acks))
    return write(bus, roster.with_last_list(), false);
  const CopyList& last = roster.lists.back();
  CopyList wanted = wanted_list(bus);
  if (wanted == last || roster.lists.size() == Roster::kListsMax) return;
  const bool drops = std::ranges::any_of(
      last.copies, [&](const NodeId& copy) { return !contains(wanted.copies, copy); });
  // While synchronous replication is being turned on, every node must acknowledge each membership
  // change. A lagging replica would thus block its own removal, so begin a new epoch without it.
  if (drops && roster.lists.front().backup_count == 0) return begin_anew(bus);
  // Drop a lagging replica at once. Any other change waits until no change is under way, which is
  // when the membership record has a single in-sync set.
  if (drops || roster.lists.size() == 1) write(bus, roster.with_list(std::move(wanted)), false);
}

CopyList Leader::wanted_list(const BusContext& bus) const {
  CopyList list = list_without_replicas(bus);
  if (list.backup_count == 0) return list;
  const std::vector<CopyList>& lists = round_->roster().lists;
  const CopyList& last = lists.back();
  for (const NodeId& copy : last.copies)
    if (!is_late(bus, copy)) add_once(list.copies, copy);
  // Without tie-breakers (witnesses), dropping a replica needs a write quorum of the old in-sync
  // set. If the nodes that keep up are too few for that quorum, the lagging nodes stay in the set.
  if (!last.has_witnesses() && lists.front().backup_count > 0 &&
      list.copies.size() <= last.backups()) {
    for (const NodeId& copy : last.copies) add_once(list.copies, copy);
  }
  for (const PeerInfo& peer : bus.replication.copy.peers)
    if (peer.is_caught_up && is_own_replica(bus, peer) && !is_dead(bus, peer.id))
      add_once(list.copies, peer.id);
  const auto must_go = [&](const NodeId& copy) {
    const bool is_outsider = bus.rules.roster_follows_members && !contains(list.witnesses, copy);
    return is_outsider || asks_to_go(bus, copy);
  };
  NodeIds former = last.copies;
  std::erase_if(former, must_go);
  std::erase_if(list.copies, must_go);
  leave_out_unsteady(bus, list);
  raise_to_floor(bus, former, list);
  return list;
}

bool Leader::is_late(const BusContext& bus, const NodeId& copy) const {
  if (copy == bus.myself().id) return false;
  const std::vector<PeerInfo>& peers = bus.replication.copy.peers;
  const auto peer = std::ranges::find(peers, copy, &PeerInfo::id);
  const bool is_known = peer != peers.end();
  // A replica with a known fault, such as a full disk, counts as late as soon as it falls behind.
  // Other replicas get kDropAfterMs to catch up, during which writes may wait.
  const BackupMessage* const status = fresh_status(bus, copy);
  const bool has_fault =
      (copy == bus.copy.resigned_master && bus.since(began_ms_) < kDropAfterMs) ||
      (status != nullptr && is_impaired(status->fitness) &&
       status->fitness != Fitness::kBlockedPort);
  if (bus.copy.keeps_roster && !has_fault) return is_dead(bus, copy);
  if (has_fault && !(is_known && peer->is_caught_up)) return true;
  return is_dead(bus, copy) ||
         std::min(is_known ? peer->late_ms : kForever, bus.since(began_ms_)) >= kDropAfterMs;
}

bool Leader::is_settled(const BusContext& bus) const {
  if (!round_ || !bus.copy.is_ruled || bus.copy.is_deposed()) return false;
  const std::vector<CopyList>& lists = round_->roster().lists;
  return lists.size() == 1 && round_->is_answered(bus.replication.copy.acks) &&
         (!lists[0].has_witnesses() || lists[0].are_most_witnesses(round_->stored_by()));
}

bool Leader::lets_go(const BusContext& bus, const NodeId& replica) const {
  return asks_to_go(bus, replica) && is_settled(bus) &&
         !contains(round_->roster().lists[0].copies, replica);
}

}  // namespace cobnut::cluster
