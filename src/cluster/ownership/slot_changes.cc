#include "cluster/ownership/slot_changes.h"

#include "cluster/backups/own_replica_set.h"

namespace cobnut::cluster {
namespace {

void hold(BusContext& bus, const SlotSet& slots) {
  SlotRecord& record = bus.ownership.record;
  if ((slots & ~record.held).none()) return;
  record.forget(slots & ~record.held);
  record.held |= slots;
  record.gained_ms = bus.unix_ms;
  bus.ownership.changed();
}

}  // namespace

// A replica set without backups records only the slots that have migrated. Epochs alone decide
// about its other slots, as in Redis.
void record_gain(BusContext& bus, const SlotSet& slots) {
  SlotRecord& record = bus.ownership.record;
  if (has_backup_option(bus)) return hold(bus, slots);
  const SlotSet disowned = slots & (record.given | record.gone);
  if (disowned.none()) return;
  record.forget(disowned);
  bus.ownership.changed();
}

void record_loss(BusContext& bus, const SlotSet& slots) {
  SlotRecord& record = bus.ownership.record;
  const SlotSet lost = slots & (has_backup_option(bus) ? ~record.gone : record.held | record.given);
  if (lost.none()) return;
  record.forget(lost);
  if (bus.settings.keeps(Safeguard::kGoneSlots)) record.gone |= lost;
  bus.ownership.changed();
}

void forget_slots(BusContext& bus) {
  OwnershipState& state = bus.ownership;
  if (state.record.is_empty()) return;
  state.record.forget(~SlotSet());
  state.unknown_targets.clear();
  state.unknown_sources.clear();
  state.changed();
}

void give_slots(BusContext& bus, const SlotSet& slots) {
  SlotRecord& record = bus.ownership.record;
  const SlotSet given = slots & ~record.gone;
  record.forget(given);
  record.given |= given;
  for_each_slot(given, [&](uint16_t slot) { bus.slots.set_stable(slot); });
  bus.ownership.changed();
}

void take_slots(BusContext& bus, const SlotSet& slots,
                const std::optional<NodeId>& source_replica_set) {
  SlotRecord& record = bus.ownership.record;
  const SlotSet fresh = slots & ~record.held;
  hold(bus, fresh);
  if (source_replica_set && fresh.any()) record.arrived[*source_replica_set] |= fresh;
  claim_held_slots(bus);
  bus.announces = true;
}

void settle_slots(BusContext& bus, const SlotSet& slots) {
  SlotRecord& record = bus.ownership.record;
  if ((slots_in(record.arrived) & slots).none()) return;
  remove_slots(record.arrived, slots);
  bus.ownership.changed();
}

// The master always takes a new epoch, because the last owner may have the same epoch as this node.
void claim_held_slots(BusContext& bus) {
  Node& myself = bus.myself();
  bool gains = false;
  for_each_slot(bus.ownership.record.held, [&](uint16_t slot) {
    if (bus.slots.owner(slot) == &myself && !bus.slots.is_released(slot)) return;
    if (bus.slots.is_importing(slot)) bus.slots.set_stable(slot);
    bus.slots.assign(slot, &myself);
    gains = true;
  });
  if (!gains) return;
  myself.config_epoch = ++bus.current_epoch;
  bus.announces = true;
  bus.changed();
}

// Redis and Valkey decide by epochs alone, so their claims win.
bool defends(const BusContext& bus, uint16_t slot, const Node& claimer) {
  return bus.ownership.record.held[slot] && claimer.replica_set != bus.myself().replica_set &&
         claimer.make != Node::Make::kOther && bus.settings.keeps(Safeguard::kHeldSlots);
}

}  // namespace cobnut::cluster
