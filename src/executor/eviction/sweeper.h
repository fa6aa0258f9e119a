// Chooses the shards from which a round of evictions or demotions takes its victims. These are the
// shards with keys at the domain's bar, which the Sweeper sets by sampling all shards.
// keyspace/eviction/sweep.h has the rules R1 to R5.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <functional>

#include "base/random.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/map_table.h"
#include "server_state/server.h"

namespace cobnut {

// Locks the shard and calls the function. Returns false without a call if the shard is busy.
using WithShardLock = std::function<bool(Shard&, const std::function<void(Shard&)>&)>;

inline const ShardSweeps& sweeps_of(const Shard& shard) {
  return shard.keyspace.evictor().sweeps();
}

// The interface through which a Sweeper drives a round of evictions or demotions.
class SweepingRound {
 public:
  virtual bool is_over() const = 0;
  // Returns true if memory is so far above the limit that the round cannot wait for busy shards.
  virtual bool is_urgent() const = 0;
  // Returns true if that is only because the limit was lowered. No writer needs this memory, so the
  // round waits for busy shards after all.
  virtual bool has_backlog() const { return false; }
  // Takes keys at the bar from a locked shard. Returns false if one search found none.
  virtual bool take_at_bar(Shard& shard, Domain domain) = 0;

 protected:
  ~SweepingRound() = default;
};

class Sweeper {
 public:
  Sweeper(Server& server, Domain domain, SweepingRound& round, const WithShardLock& with_lock)
      : server_(server),
        domain_(domain),
        sweep_(sweeps_of(*server.shards[0]).of(domain)),
        round_(round),
        with_lock_(with_lock) {}

  enum class End : uint8_t {
    kTaken,    // A shard gave victims, or the round is over.
    kBusy,     // All keys at the bar are in busy shards.
    kNothing,  // No key was found at the bar. A shard may still find one by itself (R5).
  };
  // Takes victims from one shard. `written` is a shard that this thread already holds, or nullptr.
  End take(Shard* written);

 private:
  struct Sampled {
    RankSample sample;
    uint64_t asked = 0;         // The free shards were asked for so many ranks.
    uint64_t keys_in_busy = 0;  // The busy shards have about so many keys.
  };

  uint64_t keys_in(const Shard& shard) const;
  bool take_from(Shard& shard);
  bool take_from_lagging();
  bool take_in_turn();
  Sampled sample_shards(uint64_t keys, uint64_t keys_in_rings, uint64_t size);
  bool survey(uint64_t widening);
  Ranking ranking_of(const Shard& held, uint64_t keys, uint64_t keys_in_rings) const;

  Server& server_;
  const Domain domain_;
  Sweep& sweep_;
  SweepingRound& round_;
  const WithShardLock& with_lock_;
  uint64_t searches_ = 0;
  bool has_taken_ = false, met_busy_ = false;
};

// Returns the domain among `maps` that has the most bytes in all shards. `maps` may include kNoMap.
// weigh(const Shard&, MapNumber) returns a domain's bytes in one shard. With many shards, most
// calls return the cached `hint` and skip the sums.
template <typename Weigh>
MapNumber largest_domain(const Server& server, MapSet maps, bool demotes,
                         std::atomic<MapNumber>& hint, Weigh weigh) {
  if (std::has_single_bit(maps)) return static_cast<MapNumber>(std::countr_zero(maps));
  MapNumber largest = hint.load(std::memory_order_relaxed);
  if ((maps & map_bit(largest)) != 0 && fast_random() % server.shards.size() >= kSampledShards &&
      !sweeps_of(*server.shards[0]).of({largest, demotes}).needs_survey())
    return largest;
  uint64_t most = 0;
  for_maps(maps, [&](MapNumber map) {
    uint64_t bytes = 1;
    for (const Shard* shard : server.shards) bytes += weigh(*shard, map);
    if (bytes <= most) return;
    most = bytes;
    largest = map;
  });
  hint.store(largest, std::memory_order_relaxed);
  return largest;
}

}  // namespace cobnut
