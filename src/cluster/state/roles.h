// Makes nodes masters or replicas in the table. The bus thread.
//
// Only a master has slots. If this node is a replica, its master is in the table.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void make_master(BusContext& bus, Node& node);
// `master` is nullptr if it is not known. REQUIRES: the node has no slots.
void make_replica(BusContext& bus, Node& node, Node* master);

// This node becomes a replica. REQUIRES: it has no slots.
void follow(BusContext& bus, Node& master);
// This replica takes the place and the slots of its master.
void take_over(BusContext& bus, uint64_t epoch);
// Another node of this replica set has replaced this node's master, or this master.
void follow_successor(BusContext& bus, Node& successor);
// This node's master, or this master, has lost its last slot to `taker`.
void follow_last_slot(BusContext& bus, Node& taker);
// A master joins another replica set only when its keys are gone. A full sync would destroy those
// that it is still sending on.
void follow_when_empty(BusContext& bus);
// Whether this master without slots may follow another one, or leave the cluster.
bool may_end_replica_set(const BusContext& bus);
// If this node's master has become a replica, this node follows that one's master.
void leave_chain(BusContext& bus);

// Gives this master the highest epoch, without a vote. False: it has that already.
bool bump_epoch(BusContext& bus);

}  // namespace cobnut::cluster
