// Fills the replica sets that lack copies: with empty masters first, then with the replicas of
// replica sets that have too many. With backups, nodes that cannot make a whole replica set wait as
// replicas. The bus thread.
//
// Each node works out the same next step from its table, and only the node that this step names
// acts. So nodes that join at once take their places one after the other.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Whether an empty master is about to become a replica, and so must get no slots.
bool has_node_to_place(const BusContext& bus);
// The master whose replica set lacks a backup that no other replica set can spare. It gives its
// slots away, so that its nodes can fill other replica sets. nullptr: there is none.
const Node* replica_set_to_dissolve(const BusContext& bus);

class Joining {
 public:
  void tick(BusContext& bus);

 private:
  void fill(BusContext& bus, Node& master);

  std::optional<NodeId> lacking_;  // the master that this replica would follow
  int64_t lacks_since_ms_ = kNever;
};

}  // namespace cobnut::cluster
