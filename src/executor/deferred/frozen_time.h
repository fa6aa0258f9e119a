// Freezes the result of TIME while a script, or an EXEC with a script inside, runs on this thread.
// The frozen value is the time of the locked shards, in microseconds.
#pragma once

#include <cstdint>
#include <utility>

namespace cobnut {

// REQUIRES: a fiber does not yield while a FrozenTime is on its stack.
class FrozenTime {
 public:
  explicit FrozenTime(int64_t unix_us) : before_us_(std::exchange(unix_us_, unix_us)) {}
  ~FrozenTime() { unix_us_ = before_us_; }
  FrozenTime(const FrozenTime&) = delete;
  FrozenTime& operator=(const FrozenTime&) = delete;

  static int64_t unix_us() { return unix_us_; }  // returns 0 if time is not frozen
  // Changes the frozen time until the innermost FrozenTime is destroyed.
  static void set(int64_t unix_us) { unix_us_ = unix_us; }

 private:
  static inline constinit thread_local int64_t unix_us_ = 0;
  const int64_t before_us_;
};

}  // namespace cobnut
