// What the messages of other nodes mean for roles and slots. Of two claims to a slot, that with the
// higher epoch wins, unless this master defends the slot (I37). The bus thread.
//
// Two nodes have two links between them, so a message may be older than the one before it.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Both take the header of a heartbeat: first the role, then the slots.
void take_role(BusContext& bus, Node& sender, const BusMessage& message);
void take_slots(BusContext& bus, Node& sender, LinkId link, const BusMessage& message);
void take_update(BusContext& bus, const SlotsOfNode& update);

// This master gives up slots that `taker` has confirmed as its own.
void yield_slots(BusContext& bus, Node& taker, const SlotSet& slots);

// Sends an UPDATE for each node that owns one of the message's slots under a higher epoch. False:
// there is no such node.
bool correct_claim(BusContext& bus, const Node& sender, LinkId link, const BusMessage& message);

}  // namespace cobnut::cluster
