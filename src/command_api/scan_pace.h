// Decides how far one call of SCAN, HSCAN, SSCAN, ZSCAN or CLUSTERSCAN goes. Its first step
// examines COUNT elements. With MATCH or TYPE, further steps follow until it has found about COUNT,
// or its time is used up.
//
// All calls in one turn of a loop share that time. So a pipeline, a transaction or a script with
// many of them delays other clients by at most kTurnUs more than their first steps do.
// Owner: the thread of the command.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/clock.h"
#include "command_api/scan_arguments.h"

namespace cobnut {

class ScanPace {
 public:
  static constexpr int64_t kTurnUs = 500;
  // Renews the time of this thread's calls. Without it, each takes only its first step.
  static void begin_turn(int64_t us = kTurnUs) { left_us_ = us; }

  explicit ScanPace(const ScanArguments& options)
      : wanted_(options.filters() && left_us_ > 0 ? options.count : 0),
        step_(options.count),
        clock_us_(wanted_ > 0 ? monotonic_clock_us() : 0) {}

  size_t step() const { return step_; }  // how many elements the next step should examine
  // Ends a step. Returns true if another should follow. The steps grow slowly, so that the last one
  // does not find far more than COUNT.
  bool goes_on(size_t found) {
    if (wanted_ == 0) return false;
    const int64_t now_us = monotonic_clock_us();
    left_us_ -= now_us - clock_us_;
    clock_us_ = now_us;
    examined_ += step_;
    step_ = std::min(examined_ / 2 + 1, kStepMax);
    return found < wanted_ && left_us_ > 0;
  }

 private:
  static constexpr size_t kStepMax = 256;  // elements between two readings of the clock
  static inline constinit thread_local int64_t left_us_ = 0;

  const size_t wanted_;  // 0 if the first step is the only one
  size_t step_;
  size_t examined_ = 0;
  int64_t clock_us_;  // monotonic time at which the current step began
};

// Scans a hash, a set or a sorted set, and returns the next cursor. `visit` adds to `found`.
//
// The view's cursor has 48 bits, but Lua prints only 14 digits of a number. So clients get the
// upper 46, and a call ends only where the others are 0. That is nearly everywhere, since a step
// ends with a range of hashes.
template <typename View, typename Elements, typename Visit>
uint64_t scan_members(const View& view, uint64_t cursor, const ScanArguments& options,
                      const Elements& found, const Visit& visit) {
  constexpr uint64_t kCursorUnit = 4;
  ScanPace pace(options);
  uint64_t next = cursor * kCursorUnit;
  do next = view.scan(next, pace.step(), visit);
  while (pace.goes_on(found.size()) && next != 0);
  while (next % kCursorUnit != 0) next = view.scan(next, 1, visit);
  return next / kCursorUnit;
}

}  // namespace cobnut
