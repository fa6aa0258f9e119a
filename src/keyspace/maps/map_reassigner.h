// The walk of M1 (shard_maps.h): after a change of the maps, it gives the old entries of one shard
// their new numbers. Owner: the thread that holds the shard.
#pragma once

#include "keyspace/sliced_walk.h"

namespace cobnut {

class MapReassigner {
 public:
  explicit MapReassigner(Keyspace& keyspace) : keyspace_(keyspace) {}

  bool run(int64_t deadline_us);  // of the monotonic clock. True: more is due

 private:
  Keyspace& keyspace_;
  uint64_t reassignments_ = 0;  // ShardMaps::reassignments when the walk began
  std::optional<SlicedWalk> walk_;
};

}  // namespace cobnut
