// Decides for how long a loop does background work before it looks at its sockets again.
//
// A request waits for one slice, so slices are short. Two rules make them longer, so that the work
// keeps up with any load:
//
//   - A slice lasts as long as the recent turns did on average. So the work gets half of a
//     saturated loop, and a single slow turn does not cause a second pause.
//   - A slice grows with the memory that the data have gained since the work fell behind. So
//     writers slow down if their keys expire faster than half of a loop can remove them.
//
// Owner: the loop's thread, which starts with a new pace whenever the work has caught up. All times
// are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace cobnut {

class SlicePace {
 public:
  static constexpr int64_t kSliceUsMin = 100, kSliceUsMax = 4000;
  static constexpr uint64_t kGrowthBytesPerUs = 8 << 10;  // 31 MiB ask for the longest slice

  // Returns the time at which the slice ends.
  int64_t begin_slice(int64_t now_us, uint64_t used_bytes) {
    used_bytes_min_ = std::min(used_bytes_min_, used_bytes);
    const auto growth_us = static_cast<int64_t>((used_bytes - used_bytes_min_) / kGrowthBytesPerUs);
    if (const int64_t turn_us = now_us - std::exchange(paused_us_, INT64_MAX); turn_us >= 0)
      turn_us_mean_ += (std::min(turn_us, kTurns * kSliceUsMax) - turn_us_mean_) / kTurns;
    return now_us + std::clamp(std::max(turn_us_mean_, growth_us), kSliceUsMin, kSliceUsMax);
  }
  // Notes that the work waits for a turn, during which the loop does not sleep.
  void pause(int64_t now_us) { paused_us_ = now_us; }

 private:
  static constexpr int64_t kTurns = 8;  // in the moving average

  int64_t turn_us_mean_ = 0;
  int64_t paused_us_ = INT64_MAX;
  uint64_t used_bytes_min_ = UINT64_MAX;
};

}  // namespace cobnut
