// One round of evictions in one map: until the map has room, or the time is up. A command makes one
// before it runs (map_limits.h), and the loops make more in between (background_eviction.h).
#pragma once

#include <cstdint>
#include <span>

#include "executor/eviction/sweeper.h"
#include "keyspace/maps/map_table.h"
#include "server_state/server.h"

namespace cobnut {

// What a request is about to add to a map.
struct MapDemand {
  uint64_t keys = 0;   // new keys
  uint64_t bytes = 0;  // the size of its arguments
};

// A limit in bytes admits a write while the map is below it, since nobody knows what the write will
// take. Without a demand, this tells whether the map is within its limit.
bool has_room(const MapTable& table, MapNumber map, const MapDemand& demand);
// Whether the map's policy may evict some key in some shard. Any thread.
bool has_candidates(const Server& server, MapNumber map);

class MapEvictionRound final : SweepingRound {
 public:
  // `spared`: the positions of keys that stay, sorted.
  MapEvictionRound(Server& server, const MapTable& table, MapNumber map, const MapDemand& demand,
                   int64_t budget_us, std::span<const Position> spared = {})
      : server_(server),
        table_(table),
        map_(map),
        demand_(demand),
        budget_us_(budget_us),
        spared_(spared) {}

  bool done() const { return time_is_up_ || has_room(table_, map_, demand_); }
  // Evicts until done(). `written`: a shard that this thread holds anyway; nullptr: none. False: no
  // key may go.
  bool run(Shard* written, const WithShardLock& with_lock);

 private:
  bool is_over() const override { return done() || is_paused_ || is_importing_; }
  bool is_urgent() const override;
  bool take_at_bar(Shard& shard, Group group) override;

  bool may_evict_in(const Shard& held);
  template <typename Evict>
  EvictResult evict_once(Shard& held, const Evict& evict);
  bool evict_oversized(const WithShardLock& with_lock);
  void evict_alone(Shard& held);
  bool evict_from_fullest(const WithShardLock& with_lock);
  void look_at_clock();

  Server& server_;
  const MapTable& table_;
  const MapNumber map_;
  const MapDemand demand_;
  const int64_t budget_us_;
  const std::span<const Position> spared_;
  uint64_t searches_ = 0;
  MapDemand freed_;
  int64_t deadline_us_ = 0;  // 0: so few were evicted that the clock was not read
  bool time_is_up_ = false;
  bool met_emptied_ = false;   // another thread has taken the last candidate of a visited shard
  bool is_paused_ = false;     // by CLIENT PAUSE, or for a failover
  bool is_importing_ = false;  // import-mode may last, so a full map refuses writes
};

}  // namespace cobnut
