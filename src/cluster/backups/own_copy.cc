#include "cluster/backups/own_copy.h"

#include "base/assert.h"
#include "base/format.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kStatusMsMax = 250;

bool has_plain_master(const BusContext& bus) {
  const Node* const master = bus.myself().master;
  if (master == nullptr) return false;
  const BackupMessage* const status = fresh_status(bus, master->id);
  return master->make == Node::Make::kOther ||
         (status != nullptr && status->role == BackupMessage::Role::kPlainMaster);
}

// Returns the epoch of the master that this node is or follows. Returns 0 if replication must stop,
// for example because this node has accepted a candidate's later epoch.
uint64_t open_epoch(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  const Node* const master = bus.myself().master;
  if (master == nullptr) return copy.is_deposed() ? 0 : copy.term;
  const BackupMessage* const status = last_status(bus, master->id);
  return status != nullptr && status->epoch == copy.promise.epoch() ? status->epoch : 0;
}

BackupMessage own_status(const BusContext& bus) {
  const CopyState& copy = bus.copy;
  BackupMessage status = {.replica_set = copy.replica_set,
                          .epoch = copy.term,
                          .promise = copy.promise.epoch(),
                          .data_version = own_data_version(bus)};
  status.wants_out = wants_out(bus);
  status.fitness = own_fitness(bus);
  status.priority = bus.settings.failover.priority;
  if (const Node* const master = bus.myself().master) {
    status.is_heard =
        bus.rules.needs_pre_vote && !has_missed(bus, *master) && !has_master_resigned(bus);
    const BackupMessage* const of_master = fresh_status(bus, master->id);
    if (of_master != nullptr && of_master->has_resigned) status.resigned_term = of_master->epoch;
    return status;
  }
  status.role = copy.is_deposed() ? BackupMessage::Role::kDeposed
                : copy.is_ruled   ? BackupMessage::Role::kLeader
                                  : BackupMessage::Role::kPlainMaster;
  // A master that cannot save nodes.conf cannot take part in an election. If it needs re-election,
  // it reports that it has resigned, so that the replicas elect without it.
  status.has_resigned =
      copy.has_resigned || (copy.is_deposed() && status.fitness == Fitness::kCannotSave);
  status.is_relay = copy.is_relay();
  if (doubts_own_log(bus)) status.data_version = {};
  status.is_heard = is_heard_by_most(bus) && !status.has_resigned;
  return status;
}

}  // namespace

// Stores the status message of `sender`. If this node is a master without synchronous replicas, it
// sends no periodic status. So it answers a replica's status with its own status.
void OwnCopy::take_status(BusContext& bus, const NodeId& sender,
                          const BackupMessage& message) const {
  bus.copy.statuses.insert_or_assign(sender, CopyState::Status{message, bus.now_ms});
  bus.has_changed = true;
  if (message.role == BackupMessage::Role::kReplica && bus.myself().is_master() &&
      !bus.copy.is_ruled)
    send_backup_message(bus, sender, own_status(bus));
}

// Handles a candidate's request to stop following the old master. This node does not answer if it
// is a master that has resigned, or that cannot reach a majority. Such a master cannot win. Its
// answer could still defeat the candidate, because a candidate loses to any node with newer data.
bool OwnCopy::take_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message) {
  const bool is_master = bus.myself().is_master();
  const bool takes_part = is_master
                              ? bus.copy.is_ruled && is_heard_by_most(bus) && !bus.copy.has_resigned
                              : !has_plain_master(bus);
  if (!takes_part || !bus.can_save || (bus.is_loading && !is_master)) return false;
  const bool is_new = give_promise(bus, message.epoch);
  if (is_new) {
    bus.note(formatted("Accepting election epoch {} from {}", message.epoch, candidate.text()));
    promised_to_ = candidate;
    promised_epoch_ = message.epoch;
    if (is_master) depose(bus, "it has accepted a later epoch");
  }
  if (promised_to_ == candidate && promised_epoch_ == message.epoch &&
      bus.copy.promise.epoch() == message.epoch) {
    owes_answer_ = bus.has_changed = true;
  } else {
    send_backup_message(bus, candidate,
                        {.kind = BackupMessage::Kind::kAnswer,
                         .replica_set = message.replica_set,
                         .epoch = message.epoch,
                         .promise = bus.copy.promise.epoch()});
  }
  return is_new;
}

// Updates `bus.copy` from the replicated data. A move to another replica set resets most of that
// state, but not the promised epoch, because epochs are cluster-wide.
void OwnCopy::check_data(BusContext& bus) {
  CopyState& copy = bus.copy;
  if (const NodeId& replica_set = bus.myself().head().replica_set;
      replica_set != copy.replica_set) {
    copy.replica_set = replica_set;
    copy.statuses.clear();
    copy.term = 0;
    copy.asked_out_ms = kNever;
    lose_trust(bus);
    if (copy.is_ruled) bus.changed();
  }
  std::erase_if(copy.statuses,
                [&](const auto& entry) { return !bus.members.find(entry.first.bytes()); });
  // An active master has written the newest membership record itself, so it need not read it back.
  if (bus.myself().is_master() && copy.term != 0) return;
  copy.roster = own_roster_in_data(bus);
  if (copy.roster == nullptr && copy.trust != Trust::kNone) lose_trust(bus);
  if (bus.myself().is_master()) return;
  check_snapshot(bus);
  follow_master(bus);
}

// After a full sync, raises `trust` to kBeginning, so that elections no longer treat this node as
// empty. That is safe, because a full sync has every membership change that the node acknowledged.
void OwnCopy::check_snapshot(BusContext& bus) {
  CopyState& copy = bus.copy;
  const uint64_t loads = bus.replication.copy.loads;
  if (copy.roster == nullptr || std::exchange(loads_, loads) == loads) return;
  if (bus.settings.keeps(Safeguard::kLastCopy))
    copy.trust = std::max(copy.trust, Trust::kBeginning);
}

void OwnCopy::lose_trust(BusContext& bus) {
  bus.copy.trust = Trust::kNone;
  token_.clear();
}

void OwnCopy::follow_master(BusContext& bus) {
  CopyState& copy = bus.copy;
  if (has_plain_master(bus)) {
    if (std::exchange(copy.is_ruled, false)) bus.changed();
    return lose_trust(bus);
  }
  const BackupMessage* const status = last_status(bus, bus.myself().master->id);
  const bool leads =
      status != nullptr && status->role >= BackupMessage::Role::kLeader && status->epoch != 0;
  if (leads && (!copy.is_ruled || status->epoch > copy.promise.epoch())) {
    copy.is_ruled = true;
    copy.promise.follow(status->epoch);
    bus.changed();
  }
  if (copy.trust == Trust::kAll || copy.roster == nullptr || token_.empty() ||
      bus.replication.copy.tokens.find(token_) == std::string::npos)
    return;
  bus.note("This node has caught up with its master, and counts in elections");
  copy.trust = Trust::kAll;
}

void OwnCopy::tell(BusContext& bus, const Leader& leader) {
  if (!bus.is_loading) renew_gate(bus);
  if (bus.copy.term == 0 && bus.copy.is_deposed() && !is_heard_by_most(bus))
    bus.copy.unheard_ms = bus.now_ms;
  owes_answer_ &= promised_epoch_ == bus.copy.promise.epoch();
  if (owes_answer_ && (bus.is_loading || stands_still(bus))) {
    owes_answer_ = false;
    send_backup_message(
        bus, promised_to_,
        {.kind = BackupMessage::Kind::kAnswer,
         .replica_set = bus.copy.replica_set,
         .epoch = promised_epoch_,
         .promise = promised_epoch_,
         .data_version = own_data_version(bus),
         .is_granted = true,
         .loads = (bus.is_loading && bus.settings.keeps(Safeguard::kLoadingIsNoCopy)) ||
                  doubts_own_log(bus)});
  }
  send_status(bus, leader);
}

// Tells replication which writes it may apply and acknowledge (a Gate), if that has changed. Also
// updates trust_after_crash, which nodes.conf stores. That value says which acknowledged writes
// survive a crash, so it must never claim more than the disk has (I30).
void OwnCopy::renew_gate(BusContext& bus) {
  CopyState& copy = bus.copy;
  const CopyInfo& info = bus.replication.copy;
  const Trust wanted = copy.is_ruled ? std::min(copy.trust, info.offered) : Trust::kNone;
  const Trust secured = info.gate == copy.gate.number ? info.secured : Trust::kNone;
  const Trust saved = std::min(wanted, std::max(copy.trust_after_crash, secured));
  if (std::exchange(copy.trust_after_crash, saved) != saved) bus.changed();

  if (!copy.is_ruled || copy.trust == Trust::kAll) {
    token_.clear();
  } else if (token_.empty()) {
    token_ = bus.random_id();
  }
  std::optional<action::SetRole>& role = bus.actions->role;
  if (role && role->first_gate == 0 && (copy.is_ruled || copy.gate.is_ruled))
    role->first_gate = need_gate(bus);
  // The bus hands a Gate to this node's replication thread only after it has saved nodes.conf. A
  // failed save discards the Gate, so make a new one as soon as saving works again.
  if (!std::exchange(could_save_, bus.can_save) && bus.can_save) need_gate(bus);

  Gate gate = {copy.gate.number, copy.is_ruled, copy.is_ruled ? open_epoch(bus) : 0, saved,
               wanted,           token_};
  // The node never follows a master whose epoch is earlier than the one it has promised (I29).
  DEBUG_ASSERT(gate.epoch == 0 || gate.epoch >= copy.promise.epoch());
  if (!bus.can_save || (gate == copy.gate && copy.needed_gate <= gate.number)) return;
  gate.number++;
  bus.actions->gate = copy.gate = gate;
  tick_fast(bus);
}

void OwnCopy::send_status(BusContext& bus, const Leader& leader) {
  const Node& myself = bus.myself();
  const bool is_asked = myself.master != nullptr && !has_plain_master(bus) &&
                        fresh_status(bus, myself.master->id) != nullptr;
  if (!bus.copy.is_ruled && !is_asked) return;
  BackupMessage status = own_status(bus);
  BackupMessage news = status;
  news.data_version.offset = 0;
  const bool is_due = bus.since(status_ms_) >= std::min(bus.timeout_ms() / 4, kStatusMsMax);
  if (std::exchange(status_, news) == news && !is_due) return;
  status_ms_ = bus.now_ms;
  for (const auto& node : bus.members.others()) {
    if (!is_in_own_replica_set(bus, *node)) continue;
    status.is_granted = leader.lets_go(bus, node->id);
    send_backup_message(bus, node->id, status);
  }
}

}  // namespace cobnut::cluster
