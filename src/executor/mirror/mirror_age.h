// The time up to which a mirror has every commit (F13), and what may advance that time. Times are
// monotonic. It is a part of MirrorProgress.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "metrics/store_stats.h"

namespace cobnut {

class MirrorAge {
 public:
  static constexpr int64_t kNever = INT64_MIN / 2;
  // The rows are at most one pause and two passes old, and a pause is at least as long as a pass.
  static constexpr int64_t kPassesPerBound = 3;

  // It is empty while rows are missing, or while MAP.SYNC has promised more than memory has.
  std::optional<int64_t> as_of_ms(uint64_t role_epoch) const {
    if (role_epoch != role_epoch_ || as_of_ms_ <= promised_ms_) return std::nullopt;
    return as_of_ms_;
  }
  void advance(uint64_t role_epoch, int64_t as_of_ms) {
    as_of_ms_ = role_epoch == role_epoch_ ? std::max(as_of_ms_, as_of_ms) : as_of_ms;
    role_epoch_ = role_epoch;
  }
  void promise(int64_t as_of_ms) { promised_ms_ = std::max(promised_ms_, as_of_ms - 1); }
  void forget() { as_of_ms_ = kNever; }

  // Whether only a whole pass advances the time. A view whose passes do not fit is only followed.
  bool needs_passes(int64_t max_stale_ms) const {
    return method == MirrorMethod::kPoll ||
           (method == MirrorMethod::kCompare && kPassesPerBound * pass_ms <= max_stale_ms);
  }

  MirrorMethod method = MirrorMethod::kUnknown;
  int64_t pass_ms = 0;             // A pass works for so long.
  int64_t pass_began_ms = kNever;  // The last whole pass began then.
  int64_t ordered_ms = kNever;     // MAP.SYNC waits for a pass that begins later.

 private:
  uint64_t role_epoch_ = UINT64_MAX;
  int64_t as_of_ms_ = kNever, promised_ms_ = kNever;
};

}  // namespace cobnut
