// Events a second, over the last 1.6 seconds: INFO's instantaneous_ metrics. Fed by one loop's
// timer with the totals that the counters show; read by any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cobnut {

class Rate {
 public:
  static constexpr size_t kSamples = 16;

  // The feeding thread: the total as of now. Totals that shrink (CONFIG RESETSTAT) count as no
  // events.
  void sample(int64_t now_ms, uint64_t total);
  double per_second() const { return per_second_.load(std::memory_order_relaxed); }  // any thread

 private:
  std::array<double, kSamples> samples_{};
  size_t next_ = 0;
  int64_t last_ms_ = 0;  // 0: never
  uint64_t last_total_ = 0;
  std::atomic<double> per_second_{0};
};

// What is sampled about ten times a second.
struct Samples {
  static constexpr int64_t kPeriodMs = 100;

  int64_t last_ms = 0;  // monotonic; the feeding loop
  Rate commands, input_bytes, output_bytes;
  std::atomic<uint64_t> memory_peak{0};      // bytes
  std::atomic<uint64_t> clients_evicted{0};  // for maxmemory-clients
  // How long more than maxmemory was used, in milliseconds: this time, and in all before.
  std::atomic<int64_t> exceeded_ms{0}, exceeded_before_ms{0};

  // The feeding loop: more than maxmemory is used, for `period_ms` at least.
  void note_exceeded(bool exceeded, int64_t period_ms) {
    const int64_t lasted_ms = exceeded_ms.load(std::memory_order_relaxed);
    if (!exceeded) exceeded_before_ms.fetch_add(lasted_ms, std::memory_order_relaxed);
    exceeded_ms.store(exceeded ? lasted_ms + period_ms : 0, std::memory_order_relaxed);
  }
  // Any thread.
  void note_memory(uint64_t used) {
    uint64_t peak = memory_peak.load(std::memory_order_relaxed);
    while (used > peak && !memory_peak.compare_exchange_weak(peak, used)) {
    }
  }
};

}  // namespace cobnut
