// When MIGRATE last moved a key from or to this node. The masters answer a query at different
// moments, so it could miss such a key, or count it twice (X14). Rows of mirrors do not count.
// Any thread may call it. Times are monotonic.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace cobnut {

class KeyMoves {
 public:
  static constexpr int64_t kPauseMostMs = 2000;  // One MIGRATE waits at most so long for queries.

  // These two enclose a migration, from before its first RESTORE until its keys are removed.
  void begin_sending() { is_sending_.store(true); }
  void end_sending() {
    note_move();
    is_sending_.store(false);
  }
  void note_move() { raise(moved_us_, monotonic_clock_us()); }
  // Returns for how long no key has moved.
  int64_t quiet_us() const {
    if (is_sending_.load()) return 0;
    const int64_t moved_us = moved_us_.load();
    return monotonic_clock_us() - moved_us;
  }

  // Keeps further migrations from beginning, so that a reshard cannot starve a query.
  void pause_for(int64_t ms) {
    raise(paused_until_ms_, monotonic_clock_ms() + std::min(ms, kPauseMostMs));
  }
  bool is_paused() const { return monotonic_clock_ms() < paused_until_ms_.load(); }

 private:
  static void raise(std::atomic<int64_t>& time, int64_t to) {
    for (int64_t seen = time.load(); seen < to && !time.compare_exchange_weak(seen, to);) {
    }
  }

  std::atomic<bool> is_sending_{false};
  std::atomic<int64_t> moved_us_{INT64_MIN / 2}, paused_until_ms_{INT64_MIN};
};

}  // namespace cobnut
