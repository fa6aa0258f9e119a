// One round of demotions, which move values from memory to the tier. It lasts until maxmemory or a
// map's max-size is met, or the time is up. When a limit is reached, memory is freed in this order:
//
//   1. Values are demoted, while the tierable ones take more than a tenth of the limit.
//   2. Keys are evicted. While the tier accepts no values, keys with cold values are spared.
//   3. The remaining tierable values are demoted.
//
// If the disk is too slow, the round ends at once and evicts nothing. Writers then wait with
// PauseReason::kEvictionBehind or kMapBehind. The request's own values may be demoted too, because
// TierGate loads what a request needs after its admission.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "executor/eviction/sweeper.h"
#include "server_state/server.h"

namespace cobnut {

// Returns true if some value can be demoted and the tier is not full. Any thread may call it.
bool has_values_to_demote(const Server& server);

class DemotionRound final : SweepingRound {
 public:
  // Creates a round that enforces maxmemory. REQUIRES: maxmemory is set.
  DemotionRound(Server& server, int64_t budget_us);
  // Creates a round that enforces the max-size of a map.
  DemotionRound(Server& server, const MapTable& table, MapNumber map, int64_t budget_us);

  // Runs the three steps listed at the top of this file. `written` is a shard that this thread
  // already holds, or nullptr. `evict` does step 2. Both `evict` and run() return false if they can
  // free nothing.
  bool run(Shard* written, const WithShardLock& with_lock, const std::function<bool()>& evict);

  enum class End : uint8_t {
    kGoesOn,     // The limit is met, the time is up, or shards were busy.
    kDiskBusy,   // The tier has no free write buffer or segment.
    kExhausted,  // No value can be demoted.
  };
  // Demotes values of the `held` shards only, and evicts no key (steps 1 and 3).
  End run_in_held(std::span<Shard* const> held);
  // Demotes up to `bytes` of values, and evicts no key. It takes them from `held`, or from other
  // shards if those have colder values.
  End free_bytes(Shard& held, int64_t bytes, const WithShardLock& with_lock);

  int64_t excess() const;  // returns the bytes above the limit, negative if below it

 private:
  bool is_over() const override { return end_at_bar_ != End::kGoesOn || time_is_up_; }
  bool is_urgent() const override { return excess() > static_cast<int64_t>(limit_ / 200); }
  bool take_at_bar(Shard& shard, Domain domain) override;

  uint64_t tierable_in(const Shard& shard) const;
  bool has_its_share(const Shard& shard) const;
  int64_t extra_bytes(size_t shards) const;
  std::optional<End> demote_at_bar(Shard* written, int64_t bytes, const WithShardLock& with_lock);
  End demote_above_tenth(const WithShardLock& with_lock);
  End demote(std::span<Shard* const> shards, uint64_t kept_bytes, const WithShardLock& with_lock);
  End demote_from_fullest(std::span<Shard* const> shards, uint64_t kept_bytes,
                          const WithShardLock& with_lock);
  End demote_from(Shard& shard, int64_t bytes);
  bool is_time_up();

  Server& server_;
  const MapTable* const table_ = nullptr;
  const MapNumber map_ = kNoMap;
  const MapSet maps_;  // the maps whose values may be demoted
  const uint64_t limit_;
  const int64_t budget_us_;
  int64_t wanted_at_bar_ = 0;  // bytes that demote_at_bar() still has to free
  End end_at_bar_ = End::kGoesOn;
  uint64_t searches_ = 0;
  int64_t deadline_us_ = 0;  // 0 until the clock is first read
  bool time_is_up_ = false;
};

}  // namespace cobnut
