#include "executor/eviction/map_eviction_round.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <optional>

#include "base/clock.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/map_hand.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"

namespace cobnut {
namespace {

const MapCounters& stats_in(const Shard& shard, MapNumber map) {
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

bool MapEvictionRound::has_its_share(const Shard& shard) const {
  const MapPolicy& policy = table_[map_];
  const MapCounters& stats = stats_in(shard, map_);
  const uint64_t here = policy.max_bytes > 0 ? stats.bytes.get() : stats.keys.get();
  const uint64_t share =
      std::max(policy.max_bytes, policy.max_keys) >> std::countr_zero(server_.shards.size());
  const bool has_choice =
      server_.shards.size() <= kSampledShards || stats.candidates.get() >= MapHand::kSampleKeys;
  return has_choice && here > share - share / 8;
}

// A command frees at least as much as it brings, so that a map above its limit cannot grow.
void MapEvictionRound::look_at_clock() {
  constexpr uint64_t kSearchesPerLook = 4;
  if (++searches_ % kSearchesPerLook != 0) return;
  const int64_t now_us = monotonic_clock_us();
  if (deadline_us_ == 0) deadline_us_ = now_us + budget_us_;
  time_is_up_ =
      now_us >= deadline_us_ && freed_.keys >= demand_.keys && freed_.bytes >= demand_.bytes;
}

void MapEvictionRound::evict_from(Shard& shard) {
  Keyspace& keyspace = shard.keyspace;
  if (keyspace.is_in_import_mode()) return;  // it may last, so a full map refuses writes
  is_paused_ |= keyspace.expiry_paused();
  if (is_paused_) return;
  const MapCounters& stats = stats_in(shard, map_);
  met_emptied_ |= stats.candidates.get() == 0;
  const uint64_t kept = stats.candidates.get() - stats.candidates.get() / 8;
  do {
    const uint64_t keys = stats.keys.get(), bytes = stats.bytes.get();
    if (keyspace.evictor().evict_from_maps(map_bit(map_), spared_) == EvictResult::kNone) break;
    freed_.keys += keys - stats.keys.get();
    freed_.bytes += bytes - stats.bytes.get();
    look_at_clock();
  } while (!done() && stats.candidates.get() > kept);
  keyspace.upkeep().free_piece();  // of a large victim, since something else comes in its place
  shard.publish_memory();
}

// A shard that has its share gives at once, or it would never lose keys to the thinner ones.
Shard* MapEvictionRound::coldest_at_hand(const WithLock& with_lock, uint64_t& bytes_seen) {
  std::atomic<size_t>& hand = table_.load(map_).hand;
  const size_t first = hand.load(std::memory_order_relaxed), count = server_.shards.size();
  Shard* coldest = nullptr;
  int64_t coldness_most = 0;
  size_t passed = 0;
  for (uint64_t keys = 0; keys < MapHand::kSampleKeys && passed < count; passed++) {
    Shard& shard = *server_.shards[(first + passed) & (count - 1)];
    const MapCounters& stats = stats_in(shard, map_);
    if (stats.candidates.get() == 0) continue;
    keys += stats.candidates.get();
    bytes_seen += stats.bytes.get();
    if (has_its_share(shard)) {
      coldest = &shard;
      continue;
    }
    std::optional<int64_t> coldness;
    with_lock(shard, [&](Shard& held) {
      coldness = held.keyspace.evictor().coldness_in_map(map_, spared_);
    });
    if (!coldness || (coldest != nullptr && *coldness <= coldness_most)) continue;
    coldest = &shard;
    coldness_most = *coldness;
  }
  hand.store(first + passed, std::memory_order_relaxed);
  return coldest;
}

// The shard that gives next, if a look at a few tells. It does not if another shard alone might be
// above the limit.
Shard* MapEvictionRound::choose_among_few(const WithLock& with_lock) {
  if (server_.shards.size() <= kSampledShards) return nullptr;
  uint64_t keys_seen = 0, bytes_seen = 0;
  Shard* shard = &fullest_of_sample(server_.shards, [&](const Shard& sampled) {
    const MapCounters& stats = stats_in(sampled, map_);
    keys_seen += stats.keys.get();
    bytes_seen += stats.bytes.get();
    return has_its_share(sampled) ? stats.candidates.get() : 0;
  });
  const uint64_t max_bytes = table_[map_].max_bytes;
  if (!has_its_share(*shard)) {
    const uint64_t max_keys =
        max_bytes > 0 ? max_bytes / (bytes_seen + 1) * keys_seen : table_[map_].max_keys;
    // The shards could have enough keys, so these are elsewhere.
    if (max_keys / server_.shards.size() > 2 * MapHand::kSampleKeys) return nullptr;
    bytes_seen = 0;
    shard = coldest_at_hand(with_lock, bytes_seen);
  }
  const int64_t bytes = table_.load(map_).bytes.load(std::memory_order_relaxed);
  return max_bytes > 0 && bytes > static_cast<int64_t>(max_bytes + bytes_seen) ? nullptr : shard;
}

// Evicts from one shard, the fullest that can give. False: no key may go.
bool MapEvictionRound::evict_from_fullest(const WithLock& with_lock) {
  constexpr uint64_t kAboveLimit = UINT64_MAX;  // in place of a shard's candidates
  FullestFirst shards(server_.shards.all(), [this](const Shard& shard) {
    const MapCounters& stats = stats_in(shard, map_);
    // A shard that alone is above the limit must give anyway, and one large key may be enough.
    const bool is_over = table_[map_].max_bytes > 0 && stats.bytes.get() > table_[map_].max_bytes;
    const uint64_t keys = stats.candidates.get();
    return is_over && keys > 0 ? kAboveLimit : keys;
  });
  const bool were_empty = shards.empty();
  const uint64_t searches = searches_;
  bool met_busy = false;
  met_emptied_ = false;
  while (searches_ == searches && !is_paused_ && !shards.empty()) {
    const auto [keys, shard] = shards.take();
    met_busy |= !with_lock(*shard, [this](Shard& held) { evict_from(held); });
    if (met_busy && keys == kAboveLimit && demand_.bytes == 0) break;  // no request waits
  }
  // Other threads evict and write meanwhile, so a refusal needs figures that still hold.
  return searches_ > searches || met_busy || is_paused_ || met_emptied_ || done() ||
         (were_empty && has_candidates(server_, map_));
}

bool MapEvictionRound::run(const WithLock& with_lock) {
  while (!done()) {
    const uint64_t searches = searches_;
    if (Shard* const shard = choose_among_few(with_lock))
      with_lock(*shard, [this](Shard& held) { evict_from(held); });
    if (searches_ > searches) continue;
    const bool may_free_more = evict_from_fullest(with_lock);
    if (searches_ == searches) return may_free_more;
  }
  return true;
}

}  // namespace cobnut
