// WritePace decides when clients that write to migrating slots must wait, so that the migration
// ends however slow its target is.
//
// While the target lags, clients may add half as many bytes as it stores. The other half is left
// for sending the existing keys, and then for shrinking the lag. Nobody waits for a target that
// reports no progress.
//
// All sizes are in bytes as they are sent over the link. The class has no socket and no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace cobnut::cluster {

class WritePace {
 public:
  static constexpr int64_t kNearBytes = 64 << 10;    // the lag at which the slots may close
  static constexpr int64_t kBurstBytes = 1 << 20;    // the most credit that writers can save up
  static constexpr int64_t kDebtBytesMax = 8 << 20;  // limits the wait after large writes
  // Writers stop waiting for a target that has reported nothing for this long.
  static constexpr int64_t kStallMs = 1000;

  // -- Each takes a total of bytes since the migration began. note_writes() charges the increase to
  // the writers' credit, and note_walk() does not.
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

  // Returns whether the lag is small enough to close the slots. It is always true for a target that
  // never reports, since that one decides by itself when to ask for the pause.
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
