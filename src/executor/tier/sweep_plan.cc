#include "executor/tier/sweep_plan.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "keyspace/cold/cold_values.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

constexpr double kSweepAbove = 0.8;  // of the file

struct SweptMap {
  uint64_t cold_bytes;
  tier::Tags tags;
};

uint64_t cold_bytes_with_flushed(const Server& server) { return server.sums.sizes().cold_bytes; }

// The cold keys of deleted maps count as one more map, with the server's policy.
std::vector<SweptMap> evicting_maps_largest_first(const Server& server) {
  std::vector<SweptMap> maps;
  uint64_t counted = server.tier->segments.flushed_bytes();
  const MapTablePointer table = server.maps.table();
  for_maps(table->sets().all, [&](MapNumber map) {
    const uint64_t bytes = server.sums.of_map(map).cold_bytes;
    counted += bytes;
    const MapPolicy& policy = (*table)[map];
    if (bytes > 0 && policy.evicts())
      maps.push_back({bytes, sweep_tags(map, policy.only_expiring)});
  });
  const uint64_t all = cold_bytes_with_flushed(server);
  if (const EvictionSettings rule = server.maps.eviction(); all > counted && rule.evicts())
    maps.push_back({all - counted, sweep_tags(kNoMap, rule.only_expiring)});
  std::ranges::sort(maps, std::greater(), &SweptMap::cold_bytes);
  return maps;
}

}  // namespace

// Only the values of flushed keys are counted. Their names and padding are taken in proportion.
bool needs_sweep(const Server& server) {
  const tier::Tier& tier = *server.tier;
  const auto flushed = static_cast<double>(tier.segments.flushed_bytes());
  const double kept =
      flushed > 0 ? 1 - flushed / static_cast<double>(cold_bytes_with_flushed(server) + 1) : 1;
  return kept * static_cast<double>(tier.segments.live_bytes()) >
         kSweepAbove * static_cast<double>(tier.geometry.file_bytes());
}

// Maps of about the same size give together, so that their segment is read only once.
SweepPlan plan_sweep(const Server& server) {
  const std::vector<SweptMap> maps = evicting_maps_largest_first(server);
  SweepPlan plan;
  for (const SweptMap& largest : maps) {
    plan.segment = server.tier->segments.oldest_with(largest.tags);
    if (!plan.segment) continue;
    for (const SweptMap& map : maps) {
      if (map.cold_bytes + server.tier->geometry.segment_bytes > largest.cold_bytes)
        plan.tags |= map.tags;
    }
    break;
  }
  return plan;
}

}  // namespace cobnut
