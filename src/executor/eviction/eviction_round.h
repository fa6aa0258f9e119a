// Evicts keys until less than maxmemory is used, or a time budget ends. A command runs one such
// round before it executes (eviction.h). The loops run more between commands
// (background_eviction.h).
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

// Returns the most bytes of maxmemory that may be withheld from the data (memory/budget.h). The
// budget may withhold more after maxmemory was lowered, until the process's memory is next
// measured.
constexpr size_t withheld_most(size_t maxmemory) { return maxmemory / 12; }

// Returns the bytes that the process may use for the program and for fragmentation, on top of its
// data and connection buffers.
constexpr size_t overhead_most(size_t maxmemory) {
  return std::max<size_t>(maxmemory / 20, 32 << 20);
}

// Returns maxmemory, or 0 for no limit. A replica has no limit, because it keeps all its master's
// keys.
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

// Returns the bytes by which maps exceed their max-size. They come on top of maxmemory, so that the
// other keys do not pay for them. They may take a quarter of the memory that maxmemory leaves of
// the machine or container, and no more is returned.
uint64_t overdraft_of_maps(const Server& server);
// Returns true if this map has less than half of that memory, or a quarter of maxmemory is free.
// REQUIRES: a shard is held, and the map has a limit.
bool map_may_overdraw(const Server& server, MapNumber map);

inline uint64_t data_limit_without_overdraft(const Server& server) {
  const uint64_t limit = server.options.current().maxmemory;
  const uint64_t withheld = server.budget.withheld();
  return withheld == 0 ? limit : limit - std::min(withheld_most(limit), withheld);
}
// Returns the bytes above which keys are evicted.
inline uint64_t data_limit(const Server& server) {
  return data_limit_without_overdraft(server) + overdraft_of_maps(server);
}

// Clients that write must wait while growth_above_limit() exceeds growth_tolerated().
inline uint64_t growth_above_limit(Server& server) {
  return server.budget.growth_above(server.options.current().maxmemory + overdraft_of_maps(server));
}
inline uint64_t growth_tolerated(const Server& server) {
  return server.options.current().maxmemory / 100;
}

class EvictionRound final : SweepingRound {
 public:
  // `spared` lists the positions of keys to keep, sorted.
  EvictionRound(Server& server, int64_t budget_us, std::span<const Position> spared = {});

  int64_t excess() const { return static_cast<int64_t>(server_.budget.used()) - limit_; }
  bool done() const { return excess() <= 0 || time_is_up_; }
  // Returns false if no key can be evicted. Returns true if a later round may succeed: a shard gave
  // all that was asked, was busy or did not finish its search, or CLIENT PAUSE stopped eviction.
  bool may_free_more() const { return may_free_more_; }

  // Evicts until done(). `written` is a shard that this thread already holds, or nullptr. Maps with
  // a limit of their own lose keys only in a second pass.
  void run(Shard* written, const WithShardLock& with_lock);

 private:
  static constexpr uint64_t kVictimsPerLook = 16;  // Victims between two reads of the clock.
  static constexpr size_t kPiecesFreed = 32;       // Freed at once. A piece of 1 MiB takes 30 us.

  bool is_over() const override { return done(); }
  bool is_urgent() const override;
  bool has_backlog() const override;
  bool take_at_bar(Shard& shard, Domain domain) override;

  uint64_t candidates_of(const Shard& shard) const;
  std::optional<MapNumber> giving_domain() const;
  template <typename Evict>
  EvictResult evict_from(Shard& shard, uint64_t victims_most, const Evict& evict);
  void run_pass(Shard* written, const WithShardLock& with_lock);
  void evict_from_fullest(const WithShardLock& with_lock);
  void drop_probation(const WithShardLock& with_lock);
  bool look_at_clock();
  bool is_outdated() const;

  Server& server_;
  const Options& options_;  // Those from which the limit comes.
  const std::span<const Position> spared_;
  const int64_t limit_;
  const int64_t budget_us_;
  const EvictionSettings settings_;
  bool takes_limited_maps_ = false;
  uint64_t victims_ = 0;
  uint64_t searches_ = 0;    // Counts the searches that found no victim.
  int64_t deadline_us_ = 0;  // Stays 0 until the clock is first read.
  bool time_is_up_ = false;
  bool may_free_more_ = false;
};

// Reports its own lifetime to the LATENCY monitor as an eviction-cycle, if that reaches the
// threshold.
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
