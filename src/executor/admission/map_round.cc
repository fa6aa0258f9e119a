#include "executor/admission/map_round.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"

namespace cobnut {
namespace {

const MapStats& stats_in(const Shard& shard, MapNumber map) {
  return shard.keyspace.maps().stats(map);
}

}  // namespace

bool has_room(const MapTable& table, MapNumber map, const MapDemand& demand) {
  const MapPolicy& policy = table[map];
  const auto load = [](const std::atomic<int64_t>& sum) {
    return static_cast<uint64_t>(std::max<int64_t>(sum.load(std::memory_order_relaxed), 0));
  };
  if (policy.max_bytes > 0)
    return load(table.load(map).bytes) + (demand.bytes > 0) <= policy.max_bytes;
  const bool only_overwrites = demand.bytes > 0 && demand.keys == 0;
  return only_overwrites || load(table.load(map).keys) + demand.keys <= policy.max_keys;
}

bool has_candidates(const Server& server, MapNumber map) {
  return std::ranges::any_of(server.shards, [map](const Shard* shard) {
    return stats_in(*shard, map).candidates.get() > 0;
  });
}

bool MapRound::has_its_share(const Shard& shard) const {
  const MapPolicy& policy = table_[map_];
  const MapStats& stats = stats_in(shard, map_);
  const uint64_t here = policy.max_bytes > 0 ? stats.bytes.get() : stats.keys.get();
  const uint64_t share = std::max(policy.max_bytes, policy.max_keys) / server_.shards.size();
  return here > share - share / 8;
}

// A command frees at least as much as it brings, so that a map above its limit cannot grow.
void MapRound::look_at_clock() {
  constexpr uint64_t kSearchesPerLook = 4;
  if (++searches_ % kSearchesPerLook != 0) return;
  const int64_t now_us = monotonic_clock_us();
  if (deadline_us_ == 0) deadline_us_ = now_us + budget_us_;
  time_is_up_ =
      now_us >= deadline_us_ && freed_.keys >= demand_.keys && freed_.bytes >= demand_.bytes;
}

void MapRound::evict_from(Shard& shard) {
  Keyspace& keyspace = shard.keyspace;
  is_paused_ |= keyspace.expiry_paused();
  if (is_paused_) return;
  const MapStats& stats = stats_in(shard, map_);
  met_emptied_ |= stats.candidates.get() == 0;
  const uint64_t kept = stats.candidates.get() - stats.candidates.get() / 8;
  do {
    const uint64_t keys = stats.keys.get(), bytes = stats.bytes.get();
    if (keyspace.evictor().evict_from_maps(map_bit(map_), spared_) == Evicted::kNone) break;
    freed_.keys += keys - stats.keys.get();
    freed_.bytes += bytes - stats.bytes.get();
    look_at_clock();
  } while (!done() && stats.candidates.get() > kept);
  keyspace.upkeep().free_piece();  // of a large victim, since something else comes in its place
  shard.publish_memory();
}

bool MapRound::visit_fullest_first(const std::function<bool(Shard&)>& visit) {
  constexpr uint64_t kAboveLimit = UINT64_MAX;  // in place of a shard's candidates
  std::vector<std::pair<uint64_t, Shard*>> by_keys;
  while (!done()) {
    by_keys.clear();
    for (Shard* shard : server_.shards) {
      const MapStats& stats = stats_in(*shard, map_);
      // A shard that alone is above the limit must give anyway, and one large key may be enough.
      const bool is_over = table_[map_].max_bytes > 0 && stats.bytes.get() > table_[map_].max_bytes;
      if (const uint64_t keys = stats.candidates.get(); keys > 0)
        by_keys.emplace_back(is_over ? kAboveLimit : keys, shard);
    }
    std::ranges::sort(by_keys, std::greater());
    const uint64_t searches = searches_;
    bool met_busy = false;
    met_emptied_ = false;
    for (const auto& [keys, shard] : by_keys) {
      if (searches_ == searches) met_busy |= !visit(*shard);
      if (met_busy && keys == kAboveLimit && demand_.bytes == 0) break;  // no request waits
    }
    if (searches_ > searches) continue;
    // Other threads evict and write meanwhile, so a refusal needs figures that still hold.
    return met_busy || is_paused_ || met_emptied_ || done() ||
           (by_keys.empty() && has_candidates(server_, map_));
  }
  return true;
}

}  // namespace cobnut
