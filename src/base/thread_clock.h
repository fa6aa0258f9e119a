// Lets any thread read the CPU time of another one.
#pragma once

#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <ctime>

namespace cobnut {

class ThreadClock {
 public:
  void follow_this_thread() {
    clockid_t clock = kNone;
    if (pthread_getcpuclockid(pthread_self(), &clock) == 0) clock_.store(clock);
  }

  // Returns 0 unless that thread runs. It is a system call.
  int64_t used_us() const {
    timespec used{};
    if (const clockid_t clock = clock_.load(); clock != kNone) clock_gettime(clock, &used);
    return used.tv_sec * 1'000'000 + used.tv_nsec / 1000;
  }

 private:
  static constexpr clockid_t kNone = CLOCK_REALTIME;

  std::atomic<clockid_t> clock_{kNone};
};

}  // namespace cobnut
