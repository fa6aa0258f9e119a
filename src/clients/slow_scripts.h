// Counts the scripts and functions that have run for longer than busy-reply-threshold. While there
// is one, PauseReason::kSlowScript is set, and most commands get -BUSY. Any thread.
#pragma once

#include <atomic>

#include "clients/pauses.h"

namespace cobnut {

class SlowScripts {
 public:
  explicit SlowScripts(Pauses& pauses) : pauses_(pauses) {}

  bool any() const { return all_.load(std::memory_order_acquire) != 0; }
  bool any_function() const { return functions_.load(std::memory_order_relaxed) != 0; }

  void begin(bool is_function) {
    if (is_function) functions_.fetch_add(1);
    if (all_.fetch_add(1) == 0) pauses_.begin(PauseReason::kSlowScript);
  }
  void end(bool is_function) {
    if (is_function) functions_.fetch_sub(1);
    if (all_.fetch_sub(1) != 1) return;
    pauses_.end(PauseReason::kSlowScript);
    if (all_.load() != 0)
      pauses_.begin(PauseReason::kSlowScript);  // another has become slow meanwhile
  }

 private:
  Pauses& pauses_;
  std::atomic<int> all_{0}, functions_{0};
};

}  // namespace cobnut
