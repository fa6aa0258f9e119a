// One round of evictions in one map: until the map has room, or the time is up. A command makes one
// before it runs (map_limits.h), and the loops make more in between (background_eviction.h).
//
// A shard chooses its victim among ten keys of the map (map_hand.h). If the shards have fewer, the
// victim is the coldest of ten keys in several shards. These have their turns in order, so the
// hands of all shards make their rounds at the same pace, and their keys can be compared.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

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

class MapEvictionRound {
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
  // Whether the shard has so much of the map that it can give without skewing the shares, and has
  // enough keys to choose from.
  bool has_its_share(const Shard& shard) const;
  // Evicts at most an eighth of the shard's keys, so that all shards give. REQUIRES: it is held.
  void evict_from(Shard& shard);
  // Locks the shard and calls the function. False: the shard is busy.
  using WithLock = std::function<bool(Shard&, const std::function<void(Shard&)>&)>;
  // Evicts from any shards until done(). False: no key may go.
  bool run(const WithLock& with_lock);

 private:
  Shard* choose_among_few(const WithLock& with_lock);
  Shard* coldest_at_hand(const WithLock& with_lock, uint64_t& bytes_seen);
  bool evict_from_fullest(const WithLock& with_lock);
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
  bool met_emptied_ = false;  // another thread has taken the last candidate of a visited shard
  bool is_paused_ = false;    // by CLIENT PAUSE, or for a failover
};

}  // namespace cobnut
