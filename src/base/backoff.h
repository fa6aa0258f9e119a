// Exponential backoff: the pause between two attempts grows with each failure in a row. The caller
// chooses the unit, and waits by itself. No clock is read, so simulations can use it. One thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut {

class Backoff {
 public:
  // REQUIRES: 0 < first <= longest, and factor > 1.
  constexpr Backoff(int64_t first, int64_t longest, int64_t factor = 2)
      : first_(first), longest_(longest), factor_(factor) {}

  int64_t grow() { return pause_ = next(); }  // Counts a failure, and returns the pause after it.
  void reset(int64_t pause = 0) { pause_ = pause; }

  int64_t pause() const { return pause_; }  // It is 0 before the first failure.
  int64_t next() const { return std::clamp(factor_ * pause_, first_, longest_); }
  bool is_longest() const { return pause_ == longest_; }

  // Returns the pause after so many more failures. It serves callers that count them anyway.
  int64_t after(uint64_t failures) const {
    Backoff later = *this;
    for (; failures > 0 && !later.is_longest(); failures--) later.grow();
    return later.pause_;
  }

 private:
  int64_t first_, longest_, factor_;
  int64_t pause_ = 0;
};

}  // namespace cobnut
