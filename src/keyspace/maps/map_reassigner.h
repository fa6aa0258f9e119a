// The background walk that updates the map numbers in the entries of one shard after the maps have
// changed (M1 in shard_maps.h). Owner: the thread that holds the shard.
#pragma once

#include "keyspace/sliced_walk.h"

namespace cobnut {

class MapReassigner {
 public:
  explicit MapReassigner(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Works until the monotonic clock reaches `deadline_us`. Returns true if more work is due.
  bool run(int64_t deadline_us);

 private:
  Keyspace& keyspace_;
  uint64_t reassignments_ = 0;  // ShardMaps::reassignments when the walk began
  std::optional<SlicedWalk> walk_;
};

}  // namespace cobnut
