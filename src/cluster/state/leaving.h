// Carries out CLUSTER LEAVE on both sides. The node shows that it leaves, and gets rid of its slots
// and its replicas. Then it shows that it has left, and the others forget it.
// Owner: the bus thread.
#pragma once

#include "base/result.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// -- The node that leaves calls these.
// Returns an error if no node could take the slots of this one.
Status begin_leaving(BusContext& bus);
Status call_off_leaving(BusContext& bus);
// Returns true if a replica should take over this node's slots, in place of other masters.
bool leaves_by_handover(const BusContext& bus);

class Leaving {
 public:
  // Takes the next step. It is called at each tick while this node leaves. Returns true when the
  // other nodes have forgotten this one.
  bool advance(BusContext& bus);

 private:
  Bytes obstacle_;              // This is the reason to wait that was last logged.
  int64_t free_ms_ = kForever;  // Nothing has held this node back since this time.
  int64_t left_ms_ = kNever;    // This node has shown since this time that it has left.
};

// -- The other nodes call this at each tick.
// Forgets the nodes that have left. If this replica's master is about to leave, it finds another
// master.
void let_others_leave(BusContext& bus);

}  // namespace cobnut::cluster
