// Tells other threads for how long one thread has been waiting for a disk. So they can tell a disk
// that hangs from a thread that computes, or that waits for something else.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace cobnut {

class DiskWait {
 public:
  // The thread waits for the disk while this object lasts. It should cover little work, so that a
  // slow disk ends it soon. One thread at a time; nullptr: nobody watches.
  class Scope {
   public:
    explicit Scope(DiskWait* wait) : wait_(wait) {
      if (wait_ != nullptr) wait_->since_ms_.store(monotonic_clock_ms());
    }
    ~Scope() {
      if (wait_ != nullptr) wait_->since_ms_.store(kNoWait);
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    DiskWait* const wait_;
  };

  // The duration of the current wait, or 0. Any thread.
  int64_t waited_ms() const {
    const int64_t now_ms = monotonic_clock_ms();
    return now_ms - std::min(now_ms, since_ms_.load());
  }

 private:
  static constexpr int64_t kNoWait = INT64_MAX;

  std::atomic<int64_t> since_ms_{kNoWait};  // monotonic
};

}  // namespace cobnut
