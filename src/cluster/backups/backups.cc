#include "cluster/backups/backups.h"

#include "base/format.h"
#include "cluster/backups/floor.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/backups/witnessing.h"

namespace cobnut::cluster {
namespace {

// The cluster bus polls replication and the disk on a timer. Each step of an election or membership
// change shortens the interval to kFastTickMsMin. After that, the interval is the time since the
// step divided by kFastTicks, until it is back at its normal length.
constexpr int64_t kFastTickMsMin = 2, kFastTicks = 4;

// A node that has left a replica set has none of that set's data. A candidate may still list the
// node as a member and wait for it, so the node answers that it has no data.
void answer_former_replica_set(BusContext& bus, const NodeId& candidate,
                               const BackupMessage& request) {
  if (!bus.settings.keeps(Safeguard::kReleaseBeforeJoining)) return;
  send_backup_message(bus, candidate,
                      {.kind = BackupMessage::Kind::kAnswer,
                       .replica_set = request.replica_set,
                       .epoch = request.epoch,
                       .is_granted = true});
}

bool has_all_backups(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  const auto wanted = static_cast<size_t>(bus.settings.backup_count);
  return bus.myself().is_master() && copy.is_ruled && copy.term != 0 && !copy.is_deposed() &&
         std::ranges::all_of(copy.roster->lists,
                             [&](const CopyList& list) { return list.backups() >= wanted; });
}

// Returns true if the data replicated to this node show that its master uses synchronous replicas.
// A new replica may have those data before any bus message from its master.
bool has_replicated_roster(const BusContext& bus) {
  const Node* const master = bus.myself().master;
  return master != nullptr && master->make != Node::Make::kOther && bus.copy.roster != nullptr &&
         bus.copy.roster->has_backups();
}

uint64_t count_other_backup_counts(const BusContext& bus) {
  return std::ranges::count_if(bus.members.others(), [&](const auto& node) {
    return node->keeps_records() && node->backup_count != bus.myself().backup_count;
  });
}

}  // namespace

// `trust` comes from nodes.conf, and says whether the AOF has all acknowledged writes. It is reset
// if the node has loaded a snapshot instead of that AOF.
void Backups::start(BusContext& bus, bool is_snapshot) {
  if (is_snapshot) bus.copy.trust = bus.copy.trust_after_crash = Trust::kNone;
  was_master_ = bus.myself().is_master();
  own_.start(bus);
}

void Backups::take(BusContext& bus, const NodeId& sender, const BackupMessage& message) {
  if (message.kind == BackupMessage::Kind::kTellRoster)
    return take_told_roster(bus, sender, message);
  if (message.kind == BackupMessage::Kind::kAskWitness)
    return take_witness_request(bus, sender, message);
  if (message.replica_set != bus.copy.replica_set && message.kind == BackupMessage::Kind::kAskCopy)
    return answer_former_replica_set(bus, sender, message);
  if (message.replica_set != bus.copy.replica_set) return;
  if (message.kind == BackupMessage::Kind::kStatus) return own_.take_status(bus, sender, message);
  if (message.kind == BackupMessage::Kind::kStored)
    return leader_.take_stored(bus, sender, message);
  if (message.kind != BackupMessage::Kind::kAskCopy)
    return campaign_.take_reply(bus, sender, message);
  // If this node accepts the sender as a candidate, it postpones its own run for election. A node
  // with newer data than the sender does not postpone.
  if (own_.take_request(bus, sender, message) &&
      !own_data_version(bus).is_newer_than(message.data_version))
    campaign_.back_off(bus);
}

bool Backups::rules_election(const BusContext& bus, const ManualFailover& manual) {
  const Node* const master = bus.myself().master;
  const BackupMessage* const status = master != nullptr ? last_status(bus, master->id) : nullptr;
  const bool is_ruled =
      bus.copy.is_ruled || (status != nullptr ? status->role >= BackupMessage::Role::kLeader
                                              : has_replicated_roster(bus));
  return is_ruled && (!manual.wants_votes(bus) || manual.is_agreed());
}

void Backups::advance(BusContext& bus, Election& election, const ManualFailover& manual) {
  own_.check_data(bus);
  follow_role(bus);
  take_own_messages(bus);
  if (bus.myself().is_master()) leader_.advance(bus);
  if (rules_election(bus, manual)) {
    campaign_.advance(bus, election, leader_, manual.wants_votes(bus));
  } else {
    campaign_ = {};
  }
  bus.copy.has_settled |= leader_.is_settled(bus);
  bus.show(scaling_flag::kBacked, has_all_backups(bus));
  own_.tell(bus, leader_);
  report(bus);
  tell_of_floor(bus);
  const int64_t pause_ms = bus.since(bus.copy.fast_ticks_since_ms) / kFastTicks;
  if (pause_ms < bus.tick_ms()) bus.tick_at(bus.now_ms + std::max(pause_ms, kFastTickMsMin));
}

// A node that is loading its data serves nothing. It only sends its status and answers candidates.
void Backups::stand_by(BusContext& bus) {
  if (!bus.myself().is_master()) leader_.end(bus);
  if (bus.myself().has_slots()) depose(bus, "it has restarted");
  own_.tell(bus, leader_);
}

// Reacts to a change of role. A new master writes its first membership record at once.
void Backups::follow_role(BusContext& bus) {
  const Node& myself = bus.myself();
  if (std::exchange(was_master_, myself.is_master()) == myself.is_master()) return;
  if (!myself.is_master()) {
    leader_.end(bus);
  } else if (campaign_.wins_by_rule(myself.config_epoch) && bus.copy.roster != nullptr) {
    leader_.begin_term(bus, myself.config_epoch);
    if (campaign_.is_relay()) {
      bus.note("This member may not lead, so it serves no client and hands its data over");
      bus.copy.relays_since_ms = bus.now_ms;
    }
  } else if (bus.copy.is_ruled) {
    leader_.begin_anew(bus);
  }
  // Report the promotion as lossless only if a full quorum has elected this node. FAILOVER FORCE
  // and the failover-after timeout skip that quorum.
  if (bus.actions->role) bus.actions->role->has_backups &= bus.copy.has_won_term;
  campaign_ = {};
}

void Backups::take_own_messages(BusContext& bus) {
  auto& messages = bus.copy.own_messages;
  while (!messages.empty() && messages.front().first <= bus.replication.copy.gate) {
    const BackupMessage message = messages.front().second;
    messages.pop_front();
    take(bus, bus.myself().id, message);
  }
}

// Logs when this master's minimum number of synchronous replicas (its floor) becomes 0. The master
// may then acknowledge writes that no replica has.
void Backups::tell_of_floor(BusContext& bus) {
  const CopyState& copy = bus.copy;
  if (copy.term == 0 || !copy.has_settled) return;
  const CopyList& list = copy.roster->lists.back();
  const bool lacks_floor = list.has_witnesses() && floor_of(bus, list) == 0;
  if (std::exchange(lacks_floor_, lacks_floor) || !lacks_floor) return;
  bus.note(
      "This master goes on alone if its replicas are late, and one failure can then lose "
      "acknowledged writes. See min-backup-count",
      bus.rules.members_vote ? log::Level::kWarning : log::Level::kNotice);
}

void Backups::report(BusContext& bus) {
  const CopyState& copy = bus.copy;
  BackupStats info = {.other_backup_counts = count_other_backup_counts(bus),
                      .is_settled = leader_.is_settled(bus),
                      .is_whole = !copy.is_ruled || copy.trust == Trust::kAll};
  for (const NodeId& id : campaign_.waits_for()) info.waits_for.emplace_back(id.bytes());
  const Roster* const roster = copy.is_ruled ? copy.roster.get() : nullptr;
  for (size_t i = 0; roster != nullptr && i < roster->lists.size(); i++)
    info.roster += (i == 0 ? "" : ";") + joined(roster->lists[i].copies);
  if (bus.myself().is_master()) {
    size_t linked = 0;
    for (const PeerInfo& peer : bus.replication.copy.peers) {
      const bool is_listed = roster != nullptr && contains(roster->copies(), peer.id);
      if (!peer.is_linked && !is_listed) continue;
      BackupStats::Copy& shown = info.copies.emplace_back();
      shown.id = peer.id.bytes();
      shown.behind_bytes = peer.behind_bytes;
      linked += peer.is_linked ? 1 : 0;
    }
    const auto wanted =
        static_cast<size_t>(bus.settings.backup_count + bus.settings.async_backup_count);
    const size_t had = roster != nullptr ? roster->lists.back().copies.size() - 1 : linked;
    if (bus.myself().has_slots()) info.backups_missing = wanted - std::min(wanted, had);
    if (roster != nullptr && bus.myself().has_slots()) {
      info.floor = floor_of(bus, roster->lists.back());
      info.is_alone = had == 0;
    }
  }
  if (info.other_backup_counts > reported_.other_backup_counts)
    bus.warn(
        formatted("This node has backup-count {}, and {} of the other nodes have a different "
                  "value. A shard uses the value of its current master",
                  bus.settings.backup_count, info.other_backup_counts));
  if (info != reported_) bus.actions->backups = reported_ = std::move(info);
}

}  // namespace cobnut::cluster
