#include "base/clock.h"

#include <atomic>
#include <cstdlib>
#include <ctime>

namespace cobnut {
namespace {

int64_t read_us(clockid_t clock) {
  timespec now;
  clock_gettime(clock, &now);
  return static_cast<int64_t>(now.tv_sec) * 1'000'000 + now.tv_nsec / 1000;
}

int64_t in_ns(const timespec& time) {
  return static_cast<int64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

// The offset between the two clocks, and how far it may be off: the thread may be put aside between
// the readings. The closest of three counts.
struct Offset {
  int64_t us;
  int64_t error_us;
};

Offset measure_offset() {
  Offset best{0, INT64_MAX};
  for (int i = 0; i < 3; i++) {
    const int64_t before_us = read_us(CLOCK_MONOTONIC);
    const int64_t wall_us = read_us(CLOCK_REALTIME);
    const int64_t gap_us = read_us(CLOCK_MONOTONIC) - before_us;
    if (gap_us < best.error_us) best = {wall_us - before_us, gap_us};
  }
  return best;
}

std::atomic<int64_t> wall_offset_ms{measure_offset().us / 1000};

}  // namespace

Timestamp timestamp_now(int64_t clock_ms) { return {clock_ms, wall_clock_ms()}; }

Timestamp timestamp_at(int64_t clock_ms) {
  return {clock_ms, clock_ms + wall_offset_ms.load(std::memory_order_relaxed)};
}

int64_t follow_wall_clock() {
  const Offset measured = measure_offset();
  const int64_t held_ms = wall_offset_ms.load(std::memory_order_relaxed);
  const int64_t step_us = measured.us - held_ms * 1000;
  if (std::abs(step_us) <= 1000 + measured.error_us) return 0;
  wall_offset_ms.store(measured.us / 1000, std::memory_order_relaxed);
  return measured.us / 1000 - held_ms;
}

int64_t wall_clock_ms() { return read_us(CLOCK_REALTIME) / 1000; }
int64_t wall_clock_us() { return read_us(CLOCK_REALTIME); }
int64_t monotonic_clock_ms() { return read_us(CLOCK_MONOTONIC) / 1000; }
int64_t monotonic_clock_us() { return read_us(CLOCK_MONOTONIC); }
int64_t boot_clock_ms() { return read_us(CLOCK_BOOTTIME) / 1000; }
int64_t thread_cpu_us() { return read_us(CLOCK_THREAD_CPUTIME_ID); }

int64_t coarse_clock_ns() {
  timespec now;
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return in_ns(now);
}

int64_t coarse_clock_step_ns() {
  timespec step;
  clock_getres(CLOCK_MONOTONIC_COARSE, &step);
  return in_ns(step);
}

}  // namespace cobnut
