// One round of evictions in one map. It lasts until the map has room, or the time is up. A command
// runs a round before it starts (map_limits.h), and the loops run more between commands
// (background_eviction.h).
#pragma once

#include <cstdint>
#include <span>

#include "executor/eviction/sweeper.h"
#include "keyspace/maps/map_table.h"
#include "server_state/server.h"

namespace cobnut {

// What a request is about to add to a map.
struct MapDemand {
  uint64_t keys = 0;   // number of new keys
  uint64_t bytes = 0;  // size of the request's arguments
};

// Returns true if the map has room for `demand`. A limit in bytes admits any write while the map is
// below it, because the size of the result is not known yet. With an empty demand, it returns
// whether the map is within its limit.
bool has_room(const MapTable& table, MapNumber map, const MapDemand& demand);
// Returns true if some shard has a key that the map's policy may evict. Any thread may call it.
bool has_candidates(const Server& server, MapNumber map);
// Returns true if the map is full, and can neither evict a key nor demote a value. A replica's map
// never is. REQUIRES: a shard is held, and the map has a limit.
bool is_out_of_room(const Server& server, MapNumber map);

// These three count bytes or keys, as the map's limit does.
int64_t limit_of_map(const MapPolicy& policy);
int64_t size_of_map(const MapTable& table, MapNumber map);
// Returns how far the map has grown above its limit. What a lowered limit asks for is no growth.
int64_t growth_of_map(const MapTable& table, MapNumber map);

class MapEvictionRound final : SweepingRound {
 public:
  // `spared` has the sorted positions of the keys that must not be evicted.
  MapEvictionRound(Server& server, const MapTable& table, MapNumber map, const MapDemand& demand,
                   int64_t budget_us, std::span<const Position> spared = {})
      : server_(server),
        table_(table),
        map_(map),
        demand_(demand),
        budget_us_(budget_us),
        spared_(spared) {}

  bool done() const { return time_is_up_ || has_room(table_, map_, demand_); }
  // Evicts until done() is true. `written` is a shard that this thread already holds, or nullptr.
  // Returns false if no key can be evicted.
  bool run(Shard* written, const WithShardLock& with_lock);

 private:
  bool is_over() const override { return done() || is_paused_ || is_importing_; }
  bool is_urgent() const override;
  bool has_backlog() const override;
  bool take_at_bar(Shard& shard, Domain domain) override;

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
  int64_t deadline_us_ = 0;  // 0 until the clock is first read, after a few evictions
  bool time_is_up_ = false;
  bool met_emptied_ = false;  // true if another thread took a visited shard's last evictable key
  bool is_paused_ = false;    // true if CLIENT PAUSE or a failover has paused eviction
  // True if import-mode has stopped eviction. That mode may last long, so a full map refuses
  // writes.
  bool is_importing_ = false;
};

}  // namespace cobnut
