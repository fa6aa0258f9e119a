// How the record of a master's group changes when slots come and go, and what it means for the
// claims of others. The bus thread. REQUIRES, for all of them: this node is a master.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// An operator has given these slots to this master.
void record_gain(BusContext& bus, const SlotSet& slots);
// This group has lost these slots, by an operator's request or to a claim.
void record_loss(BusContext& bus, const SlotSet& slots);
// An operator has taken all slots away, and the group begins without a past.
void forget_slots(BusContext& bus);

// -- the steps of an atomic slot migration
// The source neither claims nor serves the slots from now on.
void give_slots(BusContext& bus, const SlotSet& slots);
// The target takes them from `source_replica_set`. Without one, no source will ask for them again.
void take_slots(BusContext& bus, const SlotSet& slots,
                const std::optional<NodeId>& source_replica_set);
// Their source will never grant them again, so they may move on.
void settle_slots(BusContext& bus, const SlotSet& slots);

// Puts the held slots into the table as this master's, under a new epoch if some were not.
void claim_held_slots(BusContext& bus);
// Whether this master keeps a slot although `claimer` has a higher epoch. Its claim may be stale.
bool defends(const BusContext& bus, uint16_t slot, const Node& claimer);

}  // namespace cobnut::cluster
