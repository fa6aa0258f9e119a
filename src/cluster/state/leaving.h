// CLUSTER LEAVE, on both sides. The node shows that it leaves, and gets rid of its slots and its
// replicas. Then it shows that it has left, and the others forget it. The bus thread.
#pragma once

#include "base/result.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

// -- the node that leaves
// An error: no node could take its slots.
Status begin_leaving(BusContext& bus);
Status call_off_leaving(BusContext& bus);
// Whether a replica should take over, in place of other masters.
bool leaves_by_handover(const BusContext& bus);

class Leaving {
 public:
  // At each tick while this node leaves. True: the others have forgotten it.
  bool advance(BusContext& bus);

 private:
  Bytes obstacle_;              // as it was last logged
  int64_t free_ms_ = kForever;  // since then it has had no obstacle
  int64_t left_ms_ = kNever;    // since then it shows that it has left
};

// -- the others, at each tick
// Forgets the nodes that have left, and takes this replica away from a master that is about to.
void let_others_leave(BusContext& bus);

}  // namespace cobnut::cluster
