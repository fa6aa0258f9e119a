// These functions update a master's SlotRecord when slots come and go, and judge the claims of
// other masters by it. Only the bus thread calls them.
// REQUIRES: this node is a master.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Records that an operator has given these slots to this master.
void record_gain(BusContext& bus, const SlotSet& slots);
// Records that the replica set has lost these slots, by an operator's request or to a claim.
void record_loss(BusContext& bus, const SlotSet& slots);
// Forgets the last change of every slot, after an operator has taken all slots away.
void forget_slots(BusContext& bus);

// -- the steps of an atomic slot migration
// The source marks the slots as given. From now on it neither claims nor serves them.
void give_slots(BusContext& bus, const SlotSet& slots);
// The target marks the slots as held, and claims them. If a source is named, they also count as
// arrived from it until settle_slots(). Without one, no source will ask about them again.
void take_slots(BusContext& bus, const SlotSet& slots,
                const std::optional<NodeId>& source_replica_set);
// The target records that the source will never grant these slots again, so they may migrate on.
void settle_slots(BusContext& bus, const SlotSet& slots);

// Assigns all held slots to this master in the node table. If that changes the table, the master
// takes a new epoch.
void claim_held_slots(BusContext& bus);
// Returns whether this master keeps a slot although `claimer` has a higher epoch. It does so for a
// held slot, because the claim may be stale.
bool defends(const BusContext& bus, uint16_t slot, const Node& claimer);

}  // namespace cobnut::cluster
