// Fills the groups that lack copies: with empty masters first, then with the replicas of groups
// that have too many. With backups, nodes that cannot make a whole group wait as replicas. The bus
// thread.
//
// Each node works out the same next step from its table, and only the node that this step names
// acts. So nodes that join at once take their places one after the other.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Whether an empty master is about to become a replica, and so must get no slots.
bool has_node_to_place(const BusContext& bus);
// The master whose group lacks a backup that no other group can spare. It gives its slots away, so
// that its nodes can fill other groups. nullptr: there is none.
const Node* group_to_dissolve(const BusContext& bus);

class Joining {
 public:
  void tick(BusContext& bus);

 private:
  void fill(BusContext& bus, Node& master);

  std::optional<NodeId> lacking_;  // the master that this replica would follow
  int64_t lacks_since_ms_ = kNever;
};

}  // namespace cobnut::cluster
