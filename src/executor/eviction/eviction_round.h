// One round of evictions: until less than maxmemory is used, or its time is up. A command makes one
// before it runs (eviction.h), and the loops make more in between (background_eviction.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "executor/eviction/sweeper.h"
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

class EvictionRound final : SweepingRound {
 public:
  // `spared`: the positions of keys that stay, sorted.
  EvictionRound(Server& server, int64_t budget_us, std::span<const Position> spared = {});

  int64_t excess() const { return static_cast<int64_t>(server_.budget.used()) - limit_; }
  bool done() const { return excess() <= 0 || time_is_up_; }
  // False: no key may go. True: a shard has given all that was asked of it, or was busy, or its
  // search has not ended, or CLIENT PAUSE keeps all keys.
  bool may_free_more() const { return may_free_more_; }

  // Evicts until done(). `written`: a shard that this thread holds anyway; nullptr: none. Maps with
  // a limit give in a second pass.
  void run(Shard* written, const WithShardLock& with_lock);

 private:
  static constexpr uint64_t kVictimsPerLook = 16;  // between two reads of the clock
  static constexpr size_t kPiecesFreed = 32;       // at once: of 1 MiB each, in 30 us

  bool is_over() const override { return done(); }
  bool is_urgent() const override;
  bool take_at_bar(Shard& shard, Group group) override;

  uint64_t candidates_of(const Shard& shard) const;
  std::optional<MapNumber> giving_group() const;
  template <typename Evict>
  EvictResult evict_from(Shard& shard, uint64_t victims_most, const Evict& evict);
  void run_pass(Shard* written, const WithShardLock& with_lock);
  void evict_from_fullest(const WithShardLock& with_lock);
  bool look_at_clock();

  Server& server_;
  const std::span<const Position> spared_;
  const int64_t limit_;
  const int64_t budget_us_;
  const EvictionSettings settings_;
  bool takes_limited_maps_ = false;
  uint64_t victims_ = 0;
  uint64_t searches_ = 0;    // that have found nothing
  int64_t deadline_us_ = 0;  // 0: so few were evicted that the clock was not read
  bool time_is_up_ = false;
  bool may_free_more_ = false;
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
