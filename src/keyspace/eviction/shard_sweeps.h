// The part that one shard has in the sweeps of all groups (sweep.h): how far its hands have come,
// and what it has not reported yet.
//
// Owner: the thread that holds the shard. Any thread may call the const functions.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "base/lazy.h"
#include "keyspace/eviction/sweep.h"

namespace cobnut {

// One shard in one group.
struct SweepPace {
  std::atomic<uint32_t> swept_in_epoch{0};
  std::atomic<uint32_t> round_in_period{0};  // in which the hand's last round has ended
  std::atomic<uint64_t> keys_by_inflow{0};
  uint64_t lines_of_epoch = 0, lines_of_round = 0;
  uint64_t group_new_keys = 0;  // Sweep::new_keys() when `new_keys` was 0
  uint32_t epoch = 0;           // that of lines_of_epoch
  uint32_t new_keys = 0;
  uint8_t unreported_victims = 0, unreported_of_hand = 0, unreported_new_keys = 0;
};

class ShardSweeps {
 public:
  // A keyspace has sweeps of its own until it joins others. REQUIRES: it has no key yet.
  void join(const ShardSweeps& other) { all_ = other.all_; }
  Sweeps& all() const { return *all_; }
  Sweep& of(Group group) const { return all_->of_groups[group.index()]; }
  uint32_t tick_of(MapNumber map) const { return all_->clocks[map].load(kRelaxed); }

  // -- the pace of the hand (R3). `lines`: those of the whole shard.
  // Whether the hand has passed all keys in this epoch, so that none is left at the bar.
  bool is_swept(Group group) const {
    return pace(group).swept_in_epoch.load(kRelaxed) == of(group).epoch();
  }
  bool lags(Group group) const {
    return of(group).period() - pace(group).round_in_period.load(kRelaxed) >= kPeriodsPerRoundMax;
  }
  uint64_t lines_to_sweep(Group group, uint64_t lines);
  // `has_left_cold_keys`: the hand has passed keys at the bar, so it has to come again.
  void count_lines(Group group, uint64_t passed, uint64_t lines, bool has_left_cold_keys = false);
  void end_round(Group group);  // the shard has nothing more to give in this epoch

  // -- the clock (R1). `keys`: the group has at least so many.
  void count_victim(Group group, bool is_of_hand, uint64_t keys, uint32_t periods_per_tick = 1);
  void end_rest(Group group, int64_t clock_ms, uint32_t rests_per_tick);

  // -- probation (R4)
  void count_new_key(Group group);
  // For how many keys the shard's ring stands. `keys`: the group has so many in the shard.
  uint64_t keys_for_ring(Group group, uint64_t keys);
  uint64_t keys_by_inflow(Group group) const { return pace(group).keys_by_inflow.load(kRelaxed); }

  bool has_oversized(MapNumber map) const { return (oversized_.load() & map_bit(map)) != 0; }
  void set_oversized(MapNumber map, bool has_one);

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  static constexpr uint32_t kPeriodsPerRoundMax = 3;  // a round usually takes less than one

  const SweepPace& pace(Group group) const {
    return group.map == kNoMap ? of_server_ : of_maps_.read()[group.index()];
  }
  SweepPace& own_pace(Group group) {
    return group.map == kNoMap ? of_server_ : of_maps_.write()[group.index()];
  }

  std::shared_ptr<Sweeps> all_ = std::make_shared<Sweeps>();
  SweepPace of_server_;
  Lazy<std::array<SweepPace, Group::kCount>> of_maps_;
  std::atomic<MapSet> oversized_{0};
};

}  // namespace cobnut
