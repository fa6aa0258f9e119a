// Gives a replica to a master that has lost all of its own. Each replica decides for itself, and
// all use the same rule: the replica with the smallest id in the largest replica sets moves.
// Owner: the bus thread.
#pragma once

#include <map>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class ReplicaMigration {
 public:
  // Moves this replica if it is the chosen one. It is called once a second.
  void review(BusContext& bus);

 private:
  // Maps each master without a working replica to the time since which it has had none.
  std::map<NodeId, int64_t> orphans_;
};

}  // namespace cobnut::cluster
