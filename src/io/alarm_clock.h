// Wakes a loop after a delay in microseconds. Unlike the loop's own timers, another thread can set
// it while the loop sleeps.
//
// Cost: one descriptor, and one system call for each set().
#pragma once

#include <cstdint>

#include "base/descriptor.h"
#include "io/readable_watch.h"

namespace cobnut {

class AlarmClock {
 public:
  // -- the loop's thread
  void open(Loop& loop);  // If the system refuses, is_open() stays false.
  void close();           // The loop has to run once more before this object is destroyed.

  // -- any thread that is ordered with open() and close()
  bool is_open() const { return is_open_; }
  void set(int64_t delay_us);  // It replaces an earlier setting. REQUIRES: 0 < delay_us < 1 s

 private:
  void on_ring();

  Descriptor timer_;
  ReadableWatch watch_{[this] { on_ring(); }};
  bool is_open_ = false;
};

}  // namespace cobnut
