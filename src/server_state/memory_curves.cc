#include "server_state/memory_curves.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/numbers.h"
#include "keyspace/curve/curve_set.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

constexpr uint64_t kLimitPerCurveByte = 100;

// A tiered map answers a limit in bytes by demoting values, which causes no miss.
curve::Limit curve_limit_of(const MapPolicy& map) {
  if (map.max_keys > 0) return {map.max_keys, true, map.order, map.only_expiring};
  return {map.is_tiered ? 0 : map.max_bytes, false, map.order, map.only_expiring};
}

curve::Measurement measure_map(const Server& server, MapNumber map) {
  const Sums::Map sum = server.sums.of_map(map);
  curve::Measurement now{sum.hits, sum.misses, sum.keys, sum.bytes};
  for (const LoopCounters& loop : server.counters) {
    now.hits += loop.readers.of_maps[map].hits.get();
    now.misses += loop.readers.of_maps[map].misses.get();
  }
  return now;
}

curve::Measurement measure_server(const Server& server, MapSet apart) {
  constexpr uint64_t kFirstKeyBytes = 2048;  // about what a shard's first table and pool take
  const Sums::Activity activity = server.sums.activity();
  const Sums::Sizes sizes = server.sums.sizes();
  curve::Measurement now{activity.hits, activity.misses, sizes.keys,
                         sizes.entry_bytes + sizes.keys * kPlaceBytes};
  for (const LoopCounters& loop : server.counters) {
    now.hits += loop.readers.hits.get();
    now.misses += loop.readers.misses.get();
  }
  const uint64_t rest = beyond(server.used_memory() + server.budget.withheld(), now.bytes);
  now.fixed_bytes = std::min(rest, server.memory_at_start + server.shards.size() * kFirstKeyBytes);
  now.table_bytes = rest - now.fixed_bytes;
  for_maps(apart, [&](MapNumber map) {
    const Sums::Map sum = server.sums.of_map(map);
    now.keys = beyond(now.keys, sum.keys);
    now.bytes = beyond(now.bytes, sum.bytes);
    now.fixed_bytes += beyond(sum.bytes, sum.tierable_bytes);  // Hot values make way for keys.
  });
  return now;
}

curve::Measurement measure_for_curve(const Server& server, const CurveSet& curves, MapNumber map) {
  return map == kNoMap ? measure_server(server, curves.apart) : measure_map(server, map);
}

// A limit in keys stands for so many keys of today's mean size.
uint64_t curve_budget(const curve::Limit& limit, const curve::Measurement& now) {
  const uint64_t share = std::min<uint64_t>(limit.amount / kLimitPerCurveByte, 1 << 20);
  return limit.is_in_keys ? share * (now.bytes / std::max<uint64_t>(now.keys, 1)) : share;
}

}  // namespace

MemoryCurves::MemoryCurves(Server& server)
    : server_(server), curves_(std::make_unique<CurveSet>()) {}
MemoryCurves::~MemoryCurves() = default;

void MemoryCurves::follow(const Options& options) {
  const MapTablePointer table = server_.maps.table();
  const EvictionSettings policy = server_.maps.eviction();
  const curve::Limit of_server{options.maxmemory, false, policy.order, policy.only_expiring};
  const MapSet apart = table->sets().limited | table->sets().tiered;
  const MutexLock lock(mutex_);
  if (std::exchange(curves_->apart, apart) != apart) curves_->by_map[kNoMap].reset();
  with_curve_ = 0;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    std::unique_ptr<curve::Curve>& curve = curves_->by_map[map];
    const curve::Limit limit = map == kNoMap ? of_server : curve_limit_of((*table)[map]);
    if (!options.memory_curve || limit.amount == 0) {
      curve.reset();
      continue;
    }
    with_curve_ |= map_bit(map);
    if (curve && curve->limit() == limit && (*table_)[map].name == (*table)[map].name) continue;
    curve = std::make_unique<curve::Curve>(limit, measure_for_curve(server_, *curves_, map));
  }
  table_ = table;
  for (Shard* shard : server_.shards)
    shard->keyspace.set_curves(with_curve_ != 0 ? curves_.get() : nullptr);
  update();
}

// With maxmemory, all curves together stay within its budget, and the maps share half of that.
void MemoryCurves::update() {
  const MapSet maps = with_curve_ & ~map_bit(kNoMap);
  const curve::Curve* const of_server = curves_->by_map[kNoMap].get();
  const uint64_t total = of_server ? of_server->limit().amount / kLimitPerCurveByte : UINT64_MAX;
  const uint64_t half = maps != 0 ? total / 2 : total;
  const auto is_empty = [this] { return server_.sums.sizes().keys == 0; };
  const bool was_empty = is_empty();  // the first key may come during the measurement
  uint32_t rank_bound = 0;
  for_maps(with_curve_, [&](MapNumber map) {
    curve::Curve& curve = *curves_->by_map[map];
    const curve::Measurement now = measure_for_curve(server_, *curves_, map);
    const uint64_t share = map == kNoMap ? half : half / static_cast<uint64_t>(std::popcount(maps));
    curve.update(now, std::min(curve_budget(curve.limit(), now), share));
    // A curve without keys has a high rate, which must not slow down the keys of the others.
    if (now.keys > 0 || was_empty || is_empty())
      rank_bound = std::max(rank_bound, curve.rank_bound());
  });
  const auto bound = static_cast<uint16_t>((rank_bound + 0xffff) >> 16);
  if (std::exchange(sample_bound_, bound) == bound) return;
  for (Shard* shard : server_.shards) shard->keyspace.set_sample_bound(bound);
}

// An update may read each shard for each curve, so it is rarer where these are many.
void MemoryCurves::tick(int64_t now_ms) {
  constexpr int64_t kShardsPerMs = 4;
  const MutexLock lock(mutex_);
  const int64_t shards = static_cast<int64_t>(server_.shards.size()) * std::popcount(with_curve_);
  if (now_ms - updated_ms_ < shards / kShardsPerMs) return;
  updated_ms_ = now_ms;
  update();
}

std::vector<CurveStats> MemoryCurves::stats() {
  std::vector<CurveStats> all;
  const MutexLock lock(mutex_);
  update();
  const MapTable* const table = table_.get();
  for_maps(with_curve_, [&](MapNumber map) {
    all.push_back(curves_->by_map[map]->stats());
    all.back().map = (*table)[map].name;
  });
  return all;
}

void MemoryCurves::reset_stats() {
  const MutexLock lock(mutex_);
  for_maps(with_curve_, [&](MapNumber map) { curves_->by_map[map]->reset_counts(); });
}

}  // namespace cobnut
