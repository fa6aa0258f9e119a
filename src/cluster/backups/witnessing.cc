#include "cluster/backups/witnessing.h"

#include "cluster/backups/own_replica_set.h"

namespace cobnut::cluster {
namespace {

// Returns the state that this node keeps as a tie-breaker for the replica set. Returns nullptr if
// nodes.conf cannot be saved, or the table is full.
WitnessedReplicaSet* entry_of(BusContext& bus, const NodeId& replica_set) {
  const bool has_room = bus.witnessed.size() < kNodesMax || bus.witnessed.contains(replica_set);
  return bus.can_save && has_room ? &bus.witnessed[replica_set] : nullptr;
}

}  // namespace

void take_told_roster(BusContext& bus, const NodeId& master, const BackupMessage& message) {
  WitnessedReplicaSet* const entry = entry_of(bus, message.replica_set);
  if (entry == nullptr) return;
  const RosterVersion before = entry->witness.known;
  const bool is_stored = entry->witness.store(message.data_version.roster);
  if (entry->witness.known != before) {
    entry->has_backups = message.has_backups;
    bus.changed();
  }
  send_backup_message(bus, master,
                      {.kind = BackupMessage::Kind::kStored,
                       .replica_set = message.replica_set,
                       .promise = entry->witness.promise.epoch(),
                       .data_version = message.data_version,
                       .is_granted = is_stored});
}

// Witness::allow() accepts each epoch only once, but a candidate may repeat its request. So
// `allowed` remembers the accepted candidate, whose repeated request is then granted again.
void take_witness_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message) {
  WitnessedReplicaSet* const entry = entry_of(bus, message.replica_set);
  if (entry == nullptr) return;
  Witness& witness = entry->witness;
  if (witness.allow(message.epoch, message.data_version.roster)) {
    entry->allowed = candidate;
    bus.changed();
  }
  send_backup_message(
      bus, candidate,
      {.kind = BackupMessage::Kind::kAllowance,
       .replica_set = message.replica_set,
       .epoch = message.epoch,
       .promise = witness.promise.epoch(),
       .data_version = {.roster = witness.known},
       .is_granted = witness.promise.epoch() == message.epoch && entry->allowed == candidate});
}

bool bypasses_witness(const BusContext& bus, const Node& candidate, uint64_t epoch) {
  const Node& master = *candidate.master;
  const auto entry = bus.witnessed.find(master.replica_set);
  if (entry == bus.witnessed.end() || master.make == Node::Make::kOther) return false;
  const WitnessedReplicaSet& replica_set = entry->second;
  return replica_set.has_backups &&
         (replica_set.witness.promise.epoch() != epoch || replica_set.allowed != candidate.id);
}

}  // namespace cobnut::cluster
