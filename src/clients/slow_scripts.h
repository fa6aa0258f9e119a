// Counts the scripts and functions that have run for longer than busy-reply-threshold. While there
// is one, Hold::kSlowScript is set, and most commands get -BUSY. Any thread.
#pragma once

#include <atomic>

#include "clients/pauses.h"

namespace cobnut {

class SlowScripts {
 public:
  explicit SlowScripts(Holds& holds) : holds_(holds) {}

  bool any() const { return all_.load(std::memory_order_acquire) != 0; }
  bool any_function() const { return functions_.load(std::memory_order_relaxed) != 0; }

  void begin(bool is_function) {
    if (is_function) functions_.fetch_add(1);
    if (all_.fetch_add(1) == 0) holds_.begin(Hold::kSlowScript);
  }
  void end(bool is_function) {
    if (is_function) functions_.fetch_sub(1);
    if (all_.fetch_sub(1) != 1) return;
    holds_.end(Hold::kSlowScript);
    if (all_.load() != 0) holds_.begin(Hold::kSlowScript);  // another has become slow meanwhile
  }

 private:
  Holds& holds_;
  std::atomic<int> all_{0}, functions_{0};
};

}  // namespace cobnut
