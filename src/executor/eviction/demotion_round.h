// One round of demotions: until maxmemory or the max-size of a map holds, or the time is up. Where
// a limit is reached, memory is freed in this order:
//
//   1. Values go down, while the tierable ones take more than a tenth of the limit.
//   2. Keys are evicted. While the tier takes no values, these are only hot keys.
//   3. The last tierable values go down.
//
// A slow disk ends the round at once, and evicts nothing: writers wait in
// PauseReason::kEvictionBehind or kMapBehind. No key is spared, since the gate loads what a request
// needs after its admission.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "executor/eviction/sweeper.h"
#include "server_state/server.h"

namespace cobnut {

bool has_values_to_demote(const Server& server);  // and the tier is not full. Any thread

class DemotionRound final : SweepingRound {
 public:
  // For maxmemory. REQUIRES: there is one.
  DemotionRound(Server& server, int64_t budget_us);
  // For the max-size of a map.
  DemotionRound(Server& server, const MapTable& table, MapNumber map, int64_t budget_us);

  // The three steps. `written`: a shard that this thread holds anyway; nullptr: none. `evict`
  // is step 2. It and this function return false if they can free nothing.
  bool run(Shard* written, const WithShardLock& with_lock, const std::function<bool()>& evict);

  enum class End : uint8_t {
    kGoesOn,     // the limit holds, the time is up, or shards were busy
    kDiskBusy,   // there is no free buffer or segment
    kExhausted,  // no value can go down
  };
  End run_in_held(std::span<Shard* const> held);  // steps 1 and 3, only in these shards
  // The same for at most so many bytes. They come from other shards if those have colder values.
  End free_bytes(Shard& held, int64_t bytes, const WithShardLock& with_lock);

  int64_t excess() const;  // bytes above the limit; negative: below it

 private:
  bool is_over() const override { return end_at_bar_ != End::kGoesOn || time_is_up_; }
  bool is_urgent() const override { return excess() > static_cast<int64_t>(limit_ / 200); }
  bool take_at_bar(Shard& shard, Group group) override;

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
  const MapSet maps_;  // their values may be demoted
  const uint64_t limit_;
  const int64_t budget_us_;
  int64_t wanted_at_bar_ = 0;  // bytes
  End end_at_bar_ = End::kGoesOn;
  uint64_t searches_ = 0;
  int64_t deadline_us_ = 0;  // 0: the clock was not read yet
  bool time_is_up_ = false;
};

}  // namespace cobnut
