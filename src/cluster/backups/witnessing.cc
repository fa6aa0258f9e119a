#include "cluster/backups/witnessing.h"

#include "cluster/backups/group.h"

namespace cobnut::cluster {
namespace {

// nullptr: this node can't be a witness for the group now.
WitnessedGroup* entry_of(BusContext& bus, const NodeId& group) {
  const bool has_room = bus.witnessed.size() < kNodesMax || bus.witnessed.contains(group);
  return bus.can_save && has_room ? &bus.witnessed[group] : nullptr;
}

}  // namespace

void take_told_roster(BusContext& bus, const NodeId& master, const Note& note) {
  WitnessedGroup* const entry = entry_of(bus, note.group);
  if (entry == nullptr) return;
  const RosterVersion before = entry->witness.known;
  const bool is_stored = entry->witness.store(note.holding.roster);
  if (entry->witness.known != before) {
    entry->has_backups = note.has_backups;
    bus.changed();
  }
  send_note(bus, master,
            {.kind = Note::Kind::kStored,
             .group = note.group,
             .promise = entry->witness.promise.epoch(),
             .holding = note.holding,
             .is_granted = is_stored});
}

// A request that comes again gets the same answer.
void take_witness_request(BusContext& bus, const NodeId& candidate, const Note& note) {
  WitnessedGroup* const entry = entry_of(bus, note.group);
  if (entry == nullptr) return;
  Witness& witness = entry->witness;
  if (witness.allow(note.epoch, note.holding.roster)) {
    entry->allowed = candidate;
    bus.changed();
  }
  send_note(bus, candidate,
            {.kind = Note::Kind::kAllowance,
             .group = note.group,
             .epoch = note.epoch,
             .promise = witness.promise.epoch(),
             .holding = {.roster = witness.known},
             .is_granted = witness.promise.epoch() == note.epoch && entry->allowed == candidate});
}

bool bypasses_witness(const BusContext& bus, const Node& candidate, uint64_t epoch) {
  const Node& master = *candidate.master;
  const auto entry = bus.witnessed.find(master.group);
  if (entry == bus.witnessed.end() || master.make == Node::Make::kOther) return false;
  const WitnessedGroup& group = entry->second;
  return group.has_backups &&
         (group.witness.promise.epoch() != epoch || group.allowed != candidate.id);
}

}  // namespace cobnut::cluster
