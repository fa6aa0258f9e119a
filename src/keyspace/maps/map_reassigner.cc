#include "keyspace/maps/map_reassigner.h"

#include "base/clock.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

bool MapReassigner::run(int64_t deadline_us) {
  ShardMaps& maps = keyspace_.maps();
  if (!maps.is_reassigning()) return false;
  if (std::exchange(reassignments_, maps.reassignments) != maps.reassignments)
    walk_.emplace(keyspace_, SlicedWalk::Expired::kVisited);
  const auto sort = [&](Found found) {
    keyspace_.reassign_map(walk_->db(), found);
    if (const uint64_t left = maps.keys_to_reassign.get(); left > 1)
      maps.keys_to_reassign.set(left - 1);
  };
  while (walk_->step(sort)) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  keyspace_.end_reassigning();
  return false;
}

}  // namespace cobnut
