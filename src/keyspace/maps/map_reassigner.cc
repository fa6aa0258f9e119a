#include "keyspace/maps/map_reassigner.h"

#include "base/clock.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

bool MapSorter::run(int64_t deadline_us) {
  ShardMaps& maps = keyspace_.maps();
  if (!maps.is_sorting()) return false;
  if (std::exchange(sortings_, maps.sortings) != maps.sortings)
    walk_.emplace(keyspace_, SlicedWalk::Expired::kVisited);
  const auto sort = [&](Found found) {
    keyspace_.sort_into_map(walk_->db(), found);
    if (const uint64_t left = maps.keys_to_sort.get(); left > 1) maps.keys_to_sort.set(left - 1);
  };
  while (walk_->step(sort)) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  keyspace_.end_sorting();
  return false;
}

}  // namespace cobnut
