// Finds a member whose link fails again and again, each time for less than the node timeout (rule
// 19 of README.md). A gap is a long time without an answer of a peer.
// Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Call it for each answer of the peer, before `peer` takes its report.
void note_gap(const BusContext& bus, Peer& peer, const PeerReport& report);

// Returns the members that have answered this node without a recent gap.
NodeIds steady_members(const BusContext& bus);

// Returns true if this node has had repeated gaps with a majority, who have had none with each
// other.
bool has_unsteady_link(const BusContext& bus);

// Returns true from the first signs of that on, which are late answers of a majority.
bool may_have_unsteady_link(const BusContext& bus);

// Returns true if this node has had repeated gaps with that member, and none with a majority.
bool is_unsteady_member(const BusContext& bus, const NodeId& id);

}  // namespace cobnut::cluster
