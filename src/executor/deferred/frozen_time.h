// What TIME shows while a script runs on this thread, or an EXEC with a script inside. It is the
// time of their shards, with its microseconds.
#pragma once

#include <cstdint>
#include <utility>

namespace cobnut {

// REQUIRES: no fiber that has such an object yields.
class FrozenTime {
 public:
  explicit FrozenTime(int64_t unix_us) : before_us_(std::exchange(unix_us_, unix_us)) {}
  ~FrozenTime() { unix_us_ = before_us_; }
  FrozenTime(const FrozenTime&) = delete;
  FrozenTime& operator=(const FrozenTime&) = delete;

  static int64_t unix_us() { return unix_us_; }             // 0: time is not frozen
  static void set(int64_t unix_us) { unix_us_ = unix_us; }  // until the innermost object ends

 private:
  static inline constinit thread_local int64_t unix_us_ = 0;
  const int64_t before_us_;
};

}  // namespace cobnut
