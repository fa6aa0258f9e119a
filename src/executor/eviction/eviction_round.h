// One round of evictions: until less than maxmemory is used, or its time is up. A command makes one
// before it runs (eviction.h), and the loops make more in between (background_eviction.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>

#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/server.h"

namespace cobnut {

// How much of maxmemory may be withheld from the data (memory/budget.h). What is withheld may come
// from a higher maxmemory, until the next look at the process's memory.
constexpr size_t withheld_most(size_t maxmemory) { return maxmemory / 12; }

// maxmemory; 0: none. A replica has none, since it keeps what its master has.
inline uint64_t own_limit(const Server& server) {
  return server.replication.is_replica.load() ? 0 : server.options.current().maxmemory;
}

// The server's policy may be noeviction while a map names an eviction of its own.
inline bool evicts_at_maxmemory(const Server& server) {
  const Options& options = server.options.current();
  return !options.import_mode &&
         (options.maxmemory_policy != "noeviction" || server.maps.any_evicts());
}

inline bool has_evictable_keys(const Server& server) {
  if (!server.maps.eviction().evicts() && !server.maps.any_evicts()) return false;
  return std::ranges::any_of(server.shards.all(), [&](const Shard* shard) {
    return shard->keyspace.evictor().candidates(server.maps.eviction()) > 0 ||
           shard->keyspace.maps().evicted_last.get() > 0;
  });
}
// Returns the bytes above which keys are evicted.
inline uint64_t data_limit(const Server& server) {
  const uint64_t limit = server.options.current().maxmemory;
  const uint64_t withheld = server.budget.withheld();
  return withheld == 0 ? limit : limit - std::min(withheld_most(limit), withheld);
}

// Clients that write have to wait when the first of these is above the second.
inline uint64_t growth_above_limit(Server& server) {
  return server.budget.growth_above(server.options.current().maxmemory);
}
inline uint64_t growth_tolerated(const Server& server) {
  return server.options.current().maxmemory / 100;
}

class EvictionRound {
 public:
  // `spared`: the positions of keys that stay, sorted.
  EvictionRound(Server& server, int64_t budget_us, std::span<const Position> spared = {});

  int64_t excess() const { return static_cast<int64_t>(server_.budget.used()) - limit_; }
  bool done() const { return excess() <= 0 || time_is_up_; }
  // False: no key may go. True: a shard has given all that was asked of it, or was busy, or its
  // search has not ended, or CLIENT PAUSE keeps all keys.
  bool may_free_more() const { return may_free_more_; }

  // How many keys of the shard may go; at most, since some may stay. Any thread.
  uint64_t candidates_of(const Shard& shard) const;
  // Whether the shard has half of its share of the memory. One that has less gives last, so that a
  // shard to which most requests go is not emptied for the others.
  bool has_enough(uint64_t shard_bytes) const {
    return shard_bytes >= server_.budget.used() / server_.shards.size() / 2;
  }
  // Evicts keys from one shard. With many shards it takes at most an eighth of its keys at a time,
  // so that a large excess costs no shard its hot keys. REQUIRES: the shard is held.
  void evict_from(Shard& shard);
  // Visits the shards until done(), the one with the most candidates first. `visit` locks a shard
  // and calls evict_from(). It returns false if the shard is busy. Maps with a limit give in a
  // second pass. Of many shards the fullest of some samples come first, and are mostly enough.
  void visit_fullest_first(const std::function<bool(Shard&)>& visit);

 private:
  static constexpr uint64_t kVictimsPerLook = 16;  // between two reads of the clock
  static constexpr size_t kPiecesFreed = 32;       // at once: of 1 MiB each, in 30 us

  void visit_once(const std::function<bool(Shard&)>& visit);
  void visit_samples(const std::function<bool(Shard&)>& visit);
  bool look_at_clock();

  Server& server_;
  const std::span<const Position> spared_;
  const int64_t limit_;
  const int64_t budget_us_;
  const EvictionSettings settings_;
  bool takes_limited_maps_ = false;
  uint64_t victims_ = 0;
  int64_t deadline_us_ = 0;  // 0: so few were evicted that the clock was not read
  bool time_is_up_ = false;
  bool may_free_more_ = false;
  bool has_more_ = false;  // the last shard has stopped only because it had given its eighth
};

// Shows to LATENCY how long its scope took, if that was long.
class EvictionSpike {
 public:
  explicit EvictionSpike(Server& server);
  ~EvictionSpike();
  EvictionSpike(const EvictionSpike&) = delete;
  EvictionSpike& operator=(const EvictionSpike&) = delete;

 private:
  Server& server_;
  const int64_t threshold_ms_;
  const int64_t begin_ms_;
};

}  // namespace cobnut
