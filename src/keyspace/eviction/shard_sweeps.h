// Tracks one shard's part in the sweep of each domain (sweep.h). It knows how far the shard's hands
// have come, and the counts that the shard has not reported yet.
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

class EntryStore;

// The progress of one shard's hand in one domain.
struct SweepPace {
  std::atomic<uint32_t> swept_in_epoch{0};
  std::atomic<uint32_t> round_in_period{0};  // The period in which the hand last ended a round.
  std::atomic<uint64_t> keys_by_inflow{0};
  uint64_t lines_of_epoch = 0, lines_of_round = 0;
  uint64_t domain_new_keys = 0;  // Value of Sweep::new_keys() when `new_keys` was 0.
  uint32_t epoch = 0;            // The epoch that `lines_of_epoch` counts for.
  uint32_t new_keys = 0;
  uint32_t arrivals = 0;   // New keys that the domain's clock has not been told of.
  uint64_t keys_told = 0;  // The shard's size as that clock knows it.
  uint8_t unreported_victims = 0, unreported_of_hand = 0, unreported_new_keys = 0;
};

class ShardSweeps {
 public:
  explicit ShardSweeps(const EntryStore& entries) : entries_(entries) {}

  // Replaces this keyspace's own sweeps by those of `other`. REQUIRES: it has no key yet.
  void join(const ShardSweeps& other) { all_ = other.all_; }
  Sweeps& all() const { return *all_; }
  Sweep& of(Domain domain) const { return all_->of_domains[domain.index()]; }
  AgeClock& clock_of(MapNumber map) const { return all_->clocks[map]; }
  uint32_t tick_of(MapNumber map) const { return clock_of(map).now(); }

  // -- The pace of the hand (R3). `lines` is the number of lines in the whole shard.
  // Returns true if the hand has passed all keys in this epoch, so that none is left at the bar.
  bool is_swept(Domain domain) const {
    return pace(domain).swept_in_epoch.load(kRelaxed) == of(domain).epoch();
  }
  bool lags(Domain domain) const {
    return of(domain).period() - pace(domain).round_in_period.load(kRelaxed) >= kPeriodsPerRoundMax;
  }
  uint64_t lines_to_sweep(Domain domain, uint64_t lines);
  // Counts the lines that the hand passed. With `has_left_cold_keys` it left keys at the bar
  // behind, so it must make another round.
  void count_lines(Domain domain, uint64_t passed, uint64_t lines, bool has_left_cold_keys = false);
  void end_round(Domain domain);  // Notes that the shard has no more victims in this epoch.

  // -- The clock of the ages (R1). `keys` is a lower bound for the size of the domain.
  void count_victim(Domain domain, bool is_of_hand, uint64_t keys, uint32_t periods_per_tick = 1);
  void end_rest(Domain domain, int64_t clock_ms, uint32_t rests_per_tick);
  // Counts a new key, beside which the shard has `keys` of the domain. Returns true if the clock
  // has ticked, which means that the domain has had room for a while.
  bool count_arrival(MapNumber domain, uint64_t keys, int64_t clock_ms);
  // Takes that back for a key that has brought its own past. So a load makes no key older.
  void uncount_arrival(MapNumber domain);

  // -- Probation (R4)
  void count_new_key(Domain domain);
  // Returns the number of keys by which the shard sizes its probation ring. That is `keys`, the
  // domain's size in this shard, unless the shard gets an unusual share of the new keys.
  uint64_t keys_for_ring(Domain domain, uint64_t keys);
  uint64_t keys_by_inflow(Domain domain) const {
    return pace(domain).keys_by_inflow.load(kRelaxed);
  }

  bool has_oversized(MapNumber map) const { return (oversized_.load() & map_bit(map)) != 0; }
  void set_oversized(MapNumber map, bool has_one);

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  static constexpr uint32_t kPeriodsPerRoundMax = 3;  // A round usually takes less than one period.

  const SweepPace& pace(Domain domain) const {
    return domain.map == kNoMap ? of_server_ : of_maps_.read()[domain.index()];
  }
  SweepPace& own_pace(Domain domain) {
    return domain.map == kNoMap ? of_server_ : of_maps_.write()[domain.index()];
  }

  const EntryStore& entries_;  // Has the shard's time.
  std::shared_ptr<Sweeps> all_ = std::make_shared<Sweeps>();
  SweepPace of_server_;
  Lazy<std::array<SweepPace, Domain::kCount>> of_maps_;
  std::atomic<MapSet> oversized_{0};
};

}  // namespace cobnut
