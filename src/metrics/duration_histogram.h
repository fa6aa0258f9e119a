// Histograms of durations. One thread writes each, and any thread may add them up.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "metrics/counters.h"

namespace cobnut {

// Counts durations in nanoseconds by 16 steps a power of two, so that what is read off is at most
// 6 % above the truth (Redis's keep two digits). 4 KiB, of which a command touches few lines.
class DurationHistogram {
 public:
  static constexpr int kStepBits = 4;
  static constexpr uint64_t kOffsetNs = 1 << kStepBits;
  static constexpr uint64_t kMostNs = (uint64_t{1} << 36) - 1 - kOffsetNs;  // 69 s
  static constexpr size_t kBuckets = 32 << kStepBits;

  // The bucket of a duration of at most kMostNs. kOffsetNs is added first, so that the shortest
  // durations need no case of their own.
  static constexpr size_t bucket_of(uint64_t ns) {
    ns += kOffsetNs;
    const auto shift = static_cast<unsigned>(std::bit_width(ns)) - 1 - kStepBits;
    return (size_t{shift} << kStepBits) + (ns >> shift) - kOffsetNs;
  }
  // The longest duration of a bucket.
  static constexpr uint64_t bucket_end(size_t bucket) {
    const size_t shift = bucket >> kStepBits;
    return ((kOffsetNs + (bucket & (kOffsetNs - 1)) + 1) << shift) - 1 - kOffsetNs;
  }

  // REQUIRES: ns <= kMostNs.
  [[gnu::always_inline]] void add(uint64_t ns, uint64_t times = 1) {
    counts_[bucket_of(ns)].add(times);
  }
  void clear();

 private:
  friend class DurationCounts;
  std::array<Counter, kBuckets> counts_;
};
static_assert(DurationHistogram::bucket_of(DurationHistogram::kMostNs) ==
              DurationHistogram::kBuckets - 1);

// The sum of some histograms, to read from.
class DurationCounts {
 public:
  void add(const DurationHistogram& histogram);
  uint64_t total() const { return total_; }
  uint64_t count(size_t bucket) const { return counts_[bucket]; }
  // The shortest duration in nanoseconds that this share of all was not longer than; 0: no counts.
  double percentile(double percent) const;
  // LATENCY HISTOGRAM: pairs of a limit in microseconds and how many took no longer. The limits are
  // Redis's: 1.024 us times the powers of two, where the count changes.
  std::vector<std::pair<uint64_t, uint64_t>> cumulative_usec() const;

 private:
  std::array<uint64_t, DurationHistogram::kBuckets> counts_{};
  uint64_t total_ = 0;
};

}  // namespace cobnut
