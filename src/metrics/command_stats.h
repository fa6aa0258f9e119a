// What is counted of each command on each loop: how often it ran, how long it took, how often it
// was refused or failed. Only the loop's thread writes, with plain relaxed stores; INFO and LATENCY
// HISTOGRAM add all loops up. Commands are named by the number that the command table gives to each
// row.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "metrics/counters.h"

namespace cobnut {

constexpr size_t kCommandsMax = 1024;  // rows of the command table, subcommands included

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

struct alignas(64) CommandStats {
  Counter calls;
  Counter nanoseconds;          // total duration of all calls
  Counter rejected;             // not run: arity, AUTH, memory ...
  Counter failed;               // run, and answered by an error
  DurationHistogram histogram;  // durations of the calls that were tracked
};

// Error replies by their code ("ERR", "WRONGTYPE"). Codes beyond kKindsMax are not told apart: they
// count in INFO's total_error_replies only.
class ErrorStats {
 public:
  static constexpr size_t kKindsMax = 128;
  static constexpr size_t kCodeMax = 32;  // bytes

  void add(Bytes code);
  void clear();
  template <typename F>
  void each(F f) const {  // f(code, count); any thread
    const size_t used = used_.load(std::memory_order_acquire);
    for (size_t i = 0; i < used; i++) {
      const Kind& kind = kinds_[i];
      if (kind.count.get() > 0) f(Bytes(kind.code, kind.size), kind.count.get());
    }
  }

 private:
  struct Kind {
    char code[kCodeMax];  // fixed once it is published by used_
    size_t size;
    Counter count;
  };
  std::array<Kind, kKindsMax> kinds_;
  std::atomic<size_t> used_{0};
};

// All of one loop. A command gets its CommandStats when the loop first meets it.
class alignas(64) LoopStats {
 public:
  ~LoopStats();

  // -- the loop's thread
  // So many calls, which took ns each. REQUIRES: ns <= DurationHistogram::kMostNs.
  [[gnu::always_inline]] void ran(size_t number, uint64_t ns, bool track, uint64_t calls = 1) {
    CommandStats& stats = command(number);
    calls_.add(calls);
    stats.calls.add(calls);
    stats.nanoseconds.add(ns * calls);
    if (track) stats.histogram.add(ns, calls);
  }
  [[gnu::always_inline]] CommandStats& command(size_t number) {
    CommandStats* const stats = commands_[number].load(std::memory_order_relaxed);
    return stats != nullptr ? *stats : add_command(number);
  }

  // -- any thread
  const CommandStats* find(size_t number) const { return commands_[number].load(); }
  // The numbers of the commands that find() finds.
  std::span<const uint16_t> used() const { return {used_.data(), used_count_.load()}; }
  uint64_t calls() const { return calls_.get(); }  // sum over all commands
  void clear();                                    // CONFIG RESETSTAT: may lose counts that race it

  ErrorStats errors;

 private:
  [[gnu::cold, gnu::noinline]] CommandStats& add_command(size_t number);

  Counter calls_;
  std::atomic<size_t> used_count_{0};
  std::array<uint16_t, kCommandsMax> used_{};
  std::array<std::atomic<CommandStats*>, kCommandsMax> commands_{};  // it owns them
};

}  // namespace cobnut
