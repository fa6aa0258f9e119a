// Lets a test stop the Unix time of its process, so that TTLs and stream ids can be compared. The
// monotonic clock keeps running. This file replaces clock_gettime(), so only one source of a
// program may include it.
#pragma once

#include <dlfcn.h>

#include <atomic>
#include <cstdint>
#include <ctime>

namespace cobnut::testing {

class FrozenClock {
 public:
  explicit FrozenClock(int64_t unix_s) { unix_s_.store(unix_s); }
  ~FrozenClock() { unix_s_.store(0); }
  FrozenClock(const FrozenClock&) = delete;
  FrozenClock& operator=(const FrozenClock&) = delete;

  static int64_t unix_s() { return unix_s_.load(std::memory_order_relaxed); }  // 0: time runs

 private:
  static inline constinit std::atomic<int64_t> unix_s_{0};
};

}  // namespace cobnut::testing

// The names of the C library's parameters are reserved.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name,misc-definitions-in-headers)
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  using Function = int (*)(clockid_t, timespec*);
  static const auto of_system = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "clock_gettime"));
  const int64_t unix_s = cobnut::testing::FrozenClock::unix_s();
  if (clock != CLOCK_REALTIME || unix_s == 0) return of_system(clock, time);
  *time = {.tv_sec = unix_s, .tv_nsec = 0};
  return 0;
}
