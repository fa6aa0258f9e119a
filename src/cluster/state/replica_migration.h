// Gives a replica to a master that has lost all of its own. Each replica decides for itself, by a
// rule that picks one: the smallest id in the largest replica sets. The bus thread.
#pragma once

#include <map>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class ReplicaMigration {
 public:
  void review(BusContext& bus);  // once a second

 private:
  std::map<NodeId, int64_t> orphans_;  // masters without a working replica, and since when
};

}  // namespace cobnut::cluster
