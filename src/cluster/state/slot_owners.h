// Updates roles and slots from the messages of other nodes. Of two claims to a slot, the one with
// the higher epoch wins, unless this master's slot record says that it holds the slot (I37).
// Owner: the bus thread.
//
// Two nodes have two links between them, so a message may be older than the one before it.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// These two read the header of a heartbeat. take_role() must come first.
void take_role(BusContext& bus, Node& sender, const BusMessage& message);
void take_slots(BusContext& bus, Node& sender, LinkId link, const BusMessage& message);
// Applies an UPDATE message, which names the owner of some slots.
void take_update(BusContext& bus, const SlotsOfNode& update);

// This master gives up slots that `taker` has confirmed as its own.
void yield_slots(BusContext& bus, Node& taker, const SlotSet& slots);

// Sends an UPDATE for each node that owns one of the message's slots under a higher epoch. Returns
// false if there is no such node.
bool correct_claim(BusContext& bus, const Node& sender, LinkId link, const BusMessage& message);
// Returns true if the sender speaks as a master, but has no slot in this table because it was
// forgotten or replaced.
bool is_replaced_master(const BusContext& bus, const BusMessage& message);

}  // namespace cobnut::cluster
