// Replays the events of the sampled keys in one cache model for each size on the curve and each
// eviction rule. If the sample has a hundredth of the keys, a model gets a hundredth of the memory,
// and each of its misses counts 100 times.
//
// The events come from clients of the real cache, which would act differently at another size. The
// simulation corrects for that:
//
//   the server hits, a model misses    the model stores the key, with a full TTL
//   the server misses, a model hits    the model ignores the write that follows
//   the server deletes an absent key   the models that hold the key delete it
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "keyspace/curve/cache_model.h"
#include "metrics/curve_stats.h"

namespace cobnut::curve {

using PerPoint = std::array<double, kCurvePoints>;

class Simulation {
 public:
  static constexpr size_t kRulesMax = 2;
  static constexpr size_t kSlotsMin = 2 * KeySample::kReach, kSlotsMax = 16384;
  // Returns how many slots a simulation can have within `bytes`, or 0 if that is too little memory.
  static size_t slots_within(size_t bytes, size_t rules);

  Simulation(std::span<const Rule> rules, size_t slots);
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  size_t slots() const { return sample_.slots(); }
  size_t memory_bytes() const;

  // Returns the fraction of all keys that is sampled. Besides lower_rate(), a full sample table
  // also lowers it.
  double rate() const { return rank_bound_ / kRanks; }
  uint32_t rank_bound() const { return rank_bound_; }
  void lower_rate(double rate);
  // Sets the capacity at each point of the curve. The weights are for the whole cache, and are
  // scaled down to the sample here.
  void set_rooms(const PerPoint& weights);

  void play(const SampleEvent& event);
  void flush(int db);
  void swap(int db_a, int db_b);

  // Returns the model of the first eviction rule at this point of the curve.
  const CacheModel& model(size_t point) const { return models_[point]; }
  double misses(size_t rule, size_t point) const { return misses_[rule * kCurvePoints + point]; }
  void fade(double factor);

 private:
  std::optional<size_t> admit(const SampleEvent& event);
  void read(size_t slot, const SampleEvent& event);
  void write(size_t slot, const SampleEvent& event);
  void reweigh(size_t slot, Rounded weight);
  void set_ttl(size_t slot, Rounded ttl_ms);
  void set_pinned(size_t slot, bool is_pinned);
  void expire(size_t slot);
  void expire_some();
  void remove(size_t slot);
  uint16_t tick_of(const SampledKey& key) const;

  KeySample sample_;
  std::vector<CacheModel> models_;
  std::array<double, kRulesMax * kCurvePoints> misses_{};  // indexed like models_
  PerPoint rooms_{};
  Rounded weight_max_;
  uint32_t rank_bound_ = UINT32_MAX;
  bool has_ttls_ = false;
  int64_t clock_ms_ = 0;
  size_t expiry_hand_ = 0;
};

}  // namespace cobnut::curve
