// Remembers that a client has flushed this master, which kept its indexes because other masters
// have slots. The indexes go if all masters were flushed within kSpanMs of each other (X15).
//
// A mark holds only for the catalog that the flush has met. It is not stored, so after a restart
// or a failover the indexes stay. Any thread may call it.
#pragma once

#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "base/mutex.h"

namespace cobnut::search_service {

class FlushMark {
 public:
  static constexpr int64_t kSpanMs = 60'000;

  void set(uint64_t digest) {
    const MutexLock lock(mutex_);
    digest_ = digest;
    flushed_ms_ = monotonic_clock_ms();
  }
  // Returns the monotonic time of the flush, if the catalog had this digest then.
  std::optional<int64_t> flushed_ms(uint64_t digest) const {
    const MutexLock lock(mutex_);
    return digest == digest_ ? flushed_ms_ : std::nullopt;
  }

 private:
  mutable Mutex mutex_;
  uint64_t digest_ GUARDED_BY(mutex_) = 0;
  std::optional<int64_t> flushed_ms_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::search_service
