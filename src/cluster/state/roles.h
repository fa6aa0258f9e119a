// Makes nodes masters or replicas in the table. Owner: the bus thread.
//
// Only a master has slots. If this node is a replica, its master is in the table.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void make_master(BusContext& bus, Node& node);
// Marks the node as a replica of `master`, which is nullptr if it is not known. REQUIRES: the node
// has no slots.
void make_replica(BusContext& bus, Node& node, Node* master);

// Makes this node a replica of `master`. REQUIRES: this node has no slots.
void follow(BusContext& bus, Node& master);
// Makes this replica a master in `epoch`, with the slots of its former master.
void take_over(BusContext& bus, uint64_t epoch);
// Follows a node of this replica set that has replaced this node's master, or this master itself.
void follow_successor(BusContext& bus, Node& successor);
// Decides whom this node follows after its master, or this master itself, has lost its last slot to
// `taker`.
void follow_last_slot(BusContext& bus, Node& taker);
// Makes this master follow `bus.next_master` once its keys are gone. An earlier full sync would
// destroy the keys that it is still forwarding.
void follow_when_empty(BusContext& bus);
// Returns true if this master without slots may follow another master, or leave the cluster.
bool may_end_replica_set(const BusContext& bus);
// If this node's master has become a replica, this node follows that one's master.
void leave_chain(BusContext& bus);

// Gives this master the highest epoch, without a vote. Returns false if it already has that epoch.
bool bump_epoch(BusContext& bus);

}  // namespace cobnut::cluster
