// Lets a background thread share its core with an event loop.
//
// Linux often leaves a running thread on its core until the scheduler's next tick, which is up to
// 4 ms away with 250 Hz. A loop that wakes meanwhile waits, and so do its clients. So a thread with
// long work yields between its steps. A lower priority would starve the thread on a busy machine,
// even while it holds a shard.
//
// Owner: any thread that is no loop. It holds no shard (I2), and no lock that a loop may need.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

namespace cobnut {

// Decides when a thread yields. It gives away no more time than it has worked, so it cannot
// starve. A long yield costs extra: the other thread was busy, and gets its fair share of the core
// anyway. All times are monotonic.
class YieldBudget {
 public:
  static constexpr int64_t kWorkUsMin = 50;  // between two yields
  // A longer step has probably slept or was preempted, so the rest of it earns nothing.
  static constexpr int64_t kStepUsMax = 500;
  // The credit outlasts a few stalls of the machine, however long they are.
  static constexpr int64_t kCostUsMax = 25'000, kCreditUsMax = 4 * kCostUsMax;
  // Each microsecond of a yield beyond kShortYieldUs costs so many more.
  static constexpr int64_t kShortYieldUs = 250, kPenalty = 7;

  bool is_due_after_step(int64_t now_us) {
    if (now_us - since_us_ < kWorkUsMin) return false;
    credit_us_ = std::min(credit_us_ + std::min(now_us - since_us_, kStepUsMax), kCreditUsMax);
    since_us_ = now_us;
    return credit_us_ > 0;
  }
  void end_yield(int64_t now_us) {
    const int64_t away_us = now_us - since_us_;
    const int64_t cost_us = away_us + kPenalty * std::max<int64_t>(away_us - kShortYieldUs, 0);
    credit_us_ -= std::min(cost_us, kCostUsMax);
    since_us_ = now_us;
  }

 private:
  int64_t since_us_ = 0;  // when the current step or yield began
  int64_t credit_us_ = kCreditUsMax;
};

// Lets the threads run that wait for this core, if the caller's YieldBudget allows it.
void yield_core();

// A sync or a deletion of a file spends milliseconds of CPU in one system call. These two do that
// work beforehand, and yield between its pieces. They leave errors to the call that follows.
void start_writeback(int file, uint64_t begin, uint64_t end);
void drop_cached_pages(const std::string& path);

}  // namespace cobnut
