// Decides when the writers of migrating slots wait, so that the migration ends at any speed of its
// target.
//
// While the target lags, clients may add half as many bytes as it stores. The other half serves the
// walk, and then shrinks the lag. A target that reports no progress makes nobody wait.
//
// All sizes are bytes of the link. It has no socket and no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace cobnut::cluster {

class WritePace {
 public:
  static constexpr int64_t kNearBytes = 64 << 10;    // the lag at which the slots may close
  static constexpr int64_t kBurstBytes = 1 << 20;    // the most credit that writers can save up
  static constexpr int64_t kDebtBytesMax = 8 << 20;  // bounds their wait after large writes
  static constexpr int64_t kStallMs = 1000;

  // -- Each takes a total since the migration began.
  void note_walk(int64_t produced) { produced_ = produced; }
  void note_writes(int64_t produced) {
    credit_ = std::max(credit_ - (produced - produced_), -kDebtBytesMax);
    produced_ = produced;
  }
  void note_stored(int64_t stored, int64_t now_ms) {
    credit_ = std::min(credit_ + (stored - stored_.value_or(0)) / 2, kBurstBytes);
    stored_ = stored;
    progress_ms_ = now_ms;
  }

  // A target that never reports decides alone when it is near enough.
  bool is_target_near() const { return !stored_ || produced_ - *stored_ <= kNearBytes; }

  // Returns whether writers wait from now on.
  bool decide(int64_t now_ms) {
    if (is_target_near()) progress_ms_ = now_ms;
    if (is_target_near() || now_ms - progress_ms_ > kStallMs)
      credit_ = std::max<int64_t>(credit_, 0);
    return credit_ < 0;
  }

 private:
  int64_t produced_ = 0;
  std::optional<int64_t> stored_;
  int64_t credit_ = kBurstBytes;
  int64_t progress_ms_ = 0;
};

}  // namespace cobnut::cluster
