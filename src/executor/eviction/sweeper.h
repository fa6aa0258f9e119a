// Leads one round of evictions or demotions to the shards that have keys at the bar of their group,
// and sets that bar by surveys. keyspace/eviction/sweep.h has the rules R1 to R5.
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

// Locks the shard and calls the function. False: the shard is busy.
using WithShardLock = std::function<bool(Shard&, const std::function<void(Shard&)>&)>;

inline const ShardSweeps& sweeps_of(const Shard& shard) {
  return shard.keyspace.evictor().sweeps();
}

// What a Sweeper needs of its round.
class SweepingRound {
 public:
  virtual bool is_over() const = 0;
  // Whether so much is above the limit that keys in busy shards cannot be awaited.
  virtual bool is_urgent() const = 0;
  // Takes keys at the bar from a held shard. False: one search has found none.
  virtual bool take_at_bar(Shard& shard, Group group) = 0;

 protected:
  ~SweepingRound() = default;
};

class Sweeper {
 public:
  Sweeper(Server& server, Group group, SweepingRound& round, const WithShardLock& with_lock)
      : server_(server),
        group_(group),
        sweep_(sweeps_of(*server.shards[0]).of(group)),
        round_(round),
        with_lock_(with_lock) {}

  enum class End : uint8_t {
    kTaken,    // a shard has given keys, or the round is over
    kBusy,     // the keys at the bar are in busy shards
    kNothing,  // no key was found at a bar. Some may still go (R5)
  };
  // `written`: a shard that this thread holds anyway; nullptr: none.
  End take(Shard* written);

 private:
  uint64_t keys_in(const Shard& shard) const;
  bool take_from(Shard& shard);
  bool take_from_lagging();
  bool take_in_turn();
  bool survey(uint64_t widening);
  Ranking ranking_of(const Shard& held, uint64_t keys, uint64_t keys_in_rings) const;

  Server& server_;
  const Group group_;
  Sweep& sweep_;
  SweepingRound& round_;
  const WithShardLock& with_lock_;
  uint64_t searches_ = 0;
  bool has_taken_ = false, met_busy_ = false;
};

// The group with the most bytes in all shards; `maps` may have kNoMap. `weigh` takes a const Shard&
// and a MapNumber. With many shards `hint` mostly stands in for the sums.
template <typename Weigh>
MapNumber largest_group(const Server& server, MapSet maps, bool demotes,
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
