// Fills the replica sets that lack copies. It takes empty masters first, and then replicas from
// sets that have too many. With backups, nodes that are too few for a complete replica set wait as
// replicas. Owner: the bus thread.
//
// Each node works out the same next step from its table, and only the node that this step names
// acts. So nodes that join at once take their places one after the other.
#pragma once

#include <map>
#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if an empty master is about to become a replica, and so must get no slots.
bool has_node_to_place(const BusContext& bus);
// Returns the master of a replica set that lacks a backup which no other set can spare, or nullptr.
// That master gives its slots away, so that its nodes can fill other sets.
const Node* replica_set_to_dissolve(const BusContext& bus);

class Joining {
 public:
  void tick(BusContext& bus);

 private:
  void fill(BusContext& bus, Node& master);

  // This replica would move to that master, whose replica set lacks a copy.
  std::optional<NodeId> lacking_;
  int64_t lacks_since_ms_ = kNever;
};

// Gives a replica to a master that has lost all of its own. Each replica decides for itself, and
// all use the same rule: the replica with the smallest id in the largest replica sets moves.
class ReplicaMigration {
 public:
  // Moves this replica if it is the chosen one. It is called once a second.
  void review(BusContext& bus);

 private:
  // Maps each master without a working replica to the time since which it has had none.
  std::map<NodeId, int64_t> orphans_;
};

}  // namespace cobnut::cluster
