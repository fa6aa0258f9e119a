#include "executor/eviction/map_eviction_round.h"

#include <algorithm>
#include <atomic>

#include "base/clock.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"
#include "tier/tier.h"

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

bool is_out_of_room(const Server& server, MapNumber map) {
  const MapTable& table = server.maps.in_force();
  if (has_room(table, map, {.keys = 1, .bytes = 1}) || server.replication.is_replica.load())
    return false;
  const MapPolicy& policy = table[map];
  if (policy.evicts() && !server.options.current().import_mode && has_candidates(server, map))
    return false;
  if (!policy.is_tiered || policy.max_bytes == 0 || server.tier == nullptr ||
      server.tier->writer.room() == tier::Room::kNo)
    return true;
  return std::ranges::none_of(server.shards, [map](const Shard* shard) {
    return stats_in(*shard, map).tierable_bytes.get() > 0;
  });
}

int64_t limit_of_map(const MapPolicy& policy) {
  return static_cast<int64_t>(std::max(policy.max_bytes, policy.max_keys));
}

int64_t size_of_map(const MapTable& table, MapNumber map) {
  const MapTable::Load& load = table.load(map);
  return (table[map].max_bytes > 0 ? load.bytes : load.keys).load();
}

int64_t growth_of_map(const MapTable& table, MapNumber map) {
  const int64_t limit = limit_of_map(table[map]);
  const int64_t size = std::max(size_of_map(table, map), limit);
  std::atomic<int64_t>& least_size = table.load(map).least_size;
  int64_t least = least_size.load();
  while (size < least && !least_size.compare_exchange_weak(least, size)) {
  }
  return size - std::min(least, size);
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

bool MapEvictionRound::is_urgent() const {
  const int64_t limit = limit_of_map(table_[map_]);
  return size_of_map(table_, map_) + static_cast<int64_t>(demand_.keys) > limit + limit / 200;
}

// Each request frees its own demand, so nobody waits for a round without one.
bool MapEvictionRound::has_backlog() const { return demand_.bytes == 0 && is_urgent(); }

bool MapEvictionRound::may_evict_in(const Shard& held) {
  is_importing_ |= held.keyspace.is_in_import_mode();
  is_paused_ |= !is_importing_ && held.keyspace.expiry_paused();
  return !is_importing_ && !is_paused_;
}

template <typename Evict>
EvictResult MapEvictionRound::evict_once(Shard& held, const Evict& evict) {
  const MapCounters& stats = stats_in(held, map_);
  const uint64_t keys = stats.keys.get(), bytes = stats.bytes.get();
  const EvictResult evicted = evict(held.keyspace.evictor());
  if (evicted == EvictResult::kNone) return evicted;
  freed_.keys += keys - stats.keys.get();
  freed_.bytes += bytes - stats.bytes.get();
  look_at_clock();
  return evicted;
}

bool MapEvictionRound::take_at_bar(Shard& shard, Domain domain) {
  if (done() || !may_evict_in(shard)) return false;  // another loop may have made room meanwhile
  const auto at_bar = [this](Evictor& evictor) { return evictor.evict_at_bar(map_, spared_); };
  if (evict_once(shard, at_bar) != EvictResult::kYes) return false;
  const Sweep& sweep = sweeps_of(shard).of(domain);
  while (!done() && !sweep.needs_survey() && evict_once(shard, at_bar) == EvictResult::kYes) {
  }
  // A large victim's memory is needed at once for the value that replaces it.
  shard.keyspace.upkeep().free_piece();
  shard.publish_memory();
  return true;
}

// A key that alone is above the limit must go anyway, and may be enough. False: its shard is busy.
bool MapEvictionRound::evict_oversized(const WithShardLock& with_lock) {
  std::atomic<bool>& may_have_some = sweeps_of(*server_.shards[0]).of({map_}).may_have_oversized;
  if (!may_have_some.load(std::memory_order_relaxed)) return true;
  may_have_some.store(false);
  bool met_busy = false;
  for (Shard* shard : server_.shards) {
    if (!sweeps_of(*shard).has_oversized(map_)) continue;
    met_busy |= !with_lock(*shard, [this](Shard& held) {
      if (!may_evict_in(held)) return;
      evict_once(held, [this](Evictor& evictor) {
        return evictor.evict_oversized(map_, spared_) ? EvictResult::kYes : EvictResult::kNone;
      });
      held.keyspace.upkeep().free_piece();
      held.publish_memory();
    });
    if (sweeps_of(*shard).has_oversized(map_)) may_have_some.store(true);
  }
  return !met_busy;
}

// The shard chooses alone (R5). It gives at most an eighth of its keys, so that all shards give.
void MapEvictionRound::evict_alone(Shard& held) {
  if (!may_evict_in(held)) return;
  const MapCounters& stats = stats_in(held, map_);
  met_emptied_ |= stats.candidates.get() == 0;
  const uint64_t kept = stats.candidates.get() - stats.candidates.get() / 8;
  const auto alone = [this](Evictor& evictor) {
    return evictor.evict_from_maps(map_bit(map_), spared_);
  };
  while (evict_once(held, alone) != EvictResult::kNone && !done() &&
         stats.candidates.get() > kept) {
  }
  held.keyspace.upkeep().free_piece();
  held.publish_memory();
}

// Evicts from one shard, the fullest that can give. False: no key may go.
bool MapEvictionRound::evict_from_fullest(const WithShardLock& with_lock) {
  FullestFirst shards(server_.shards.all(), [this](const Shard& shard) {
    return stats_in(shard, map_).candidates.get();
  });
  const bool were_empty = shards.empty();
  const uint64_t searches = searches_;
  bool met_busy = false;
  met_emptied_ = false;
  while (searches_ == searches && !is_paused_ && !shards.empty())
    met_busy |= !with_lock(*shards.take().second, [this](Shard& held) { evict_alone(held); });
  // Other threads evict and write meanwhile, so a refusal needs figures that still hold.
  return searches_ > searches || met_busy || is_paused_ || met_emptied_ || done() ||
         (were_empty && has_candidates(server_, map_));
}

bool MapEvictionRound::run(Shard* written, const WithShardLock& with_lock) {
  if (!done() && !evict_oversized(with_lock) && demand_.bytes == 0)
    return true;  // no request waits
  Sweeper sweeper(server_, {map_}, *this, with_lock);
  while (!is_over()) {
    const Sweeper::End end = sweeper.take(written);
    if (end == Sweeper::End::kBusy) return true;
    if (end == Sweeper::End::kTaken) continue;
    const uint64_t searches = searches_;
    const bool may_free_more = evict_from_fullest(with_lock);
    if (searches_ == searches) return may_free_more;
  }
  return !is_importing_;
}

}  // namespace cobnut
