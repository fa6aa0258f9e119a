// What MAP.STATS, INFO, /metrics and the console tell of one map on this node.
//
// A new metric is a field here and a row in metrics/map_metrics.cc. If only some maps have it, the
// field is a std::optional.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metrics/compression_stats.h"
#include "metrics/store_stats.h"
#include "metrics/tier_stats.h"

namespace cobnut {

struct MapStats {
  std::string name;
  uint64_t keys = 0, bytes = 0;
  uint64_t max_keys = 0, max_bytes = 0;  // 0 means no limit
  uint64_t hits = 0, misses = 0, evicted = 0, expired = 0;
  uint64_t refused = 0;  // writes that were refused because the map was full
  // Keys that the walk after a change of maps has yet to visit. The count covers all maps.
  uint64_t keys_to_reassign = 0;
  // Set while compression is on, or a dictionary is left.
  std::optional<CompressionStats> compression;
  std::optional<StoreStats> store;
  std::optional<MapTierStats> tier;  // set while the tier is on, or a value is still cold
};

}  // namespace cobnut
