// In a cluster, the next query carries a master's MAP.SYNC to the other masters (X11). This class
// remembers the last one that no query has carried yet. Times are monotonic. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/mutex.h"

namespace cobnut {

class SyncDelivery {
 public:
  struct Conditions {
    uint64_t role_epoch = 0;
    bool has_record = false;     // The data have the record of an undelivered MAP.SYNC.
    bool trusts_record = false;  // Without that record, no predecessor has left one.
    int64_t now_us = 0, max_stale_ms = 0;
  };

  void note_sync(int64_t began_us) {
    const MutexLock lock(mutex_);
    begun_us_ = std::max(begun_us_.value_or(began_us), began_us);
  }
  // A later MAP.SYNC stays undelivered.
  void note_delivered(int64_t began_us) {
    const MutexLock lock(mutex_);
    if (begun_us_ <= began_us) begun_us_.reset();
    if (assumed_us_ <= began_us) assumed_us_.reset();
  }
  // A predecessor's MAP.SYNC counts as begun at the first call in a role. If its record may have
  // been lost, it is *assumed*. One that is max-stale old needs no delivery.
  std::optional<int64_t> undelivered_us(const Conditions& now) {
    const MutexLock lock(mutex_);
    if (std::exchange(role_epoch_, now.role_epoch) != now.role_epoch)
      (now.has_record ? begun_us_ : assumed_us_) = now.now_us;
    if (now.trusts_record) assumed_us_.reset();
    const std::optional<int64_t> began_us = std::max(begun_us_, assumed_us_);
    const bool is_due = began_us && (now.now_us - *began_us) / 1000 <= now.max_stale_ms;
    return is_due ? began_us : std::nullopt;
  }

 private:
  Mutex mutex_;
  std::optional<int64_t> begun_us_ GUARDED_BY(mutex_), assumed_us_ GUARDED_BY(mutex_);
  uint64_t role_epoch_ GUARDED_BY(mutex_) = UINT64_MAX;  // It has read the record in this role.
};

}  // namespace cobnut
