// Tells one thread which of its many objects need attention, and why. Each object has a flag, and
// the flags share a summary, so the thread reads one word while there is no work.
//
// The thread clears the summary first, and then reads the flags. So it misses none. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

namespace cobnut {

class WorkFlag {
 public:
  enum Kind : uint8_t { kRoutine = 1, kUrgent = 2 };

  explicit WorkFlag(std::atomic<bool>& summary) : summary_(summary) {}

  void raise(Kind kind) {
    kinds_.fetch_or(kind);
    if (!summary_.load()) summary_.store(true);
  }
  bool has(Kind kind) const { return (kinds_.load() & kind) != 0; }
  void clear(Kind kind) { kinds_.fetch_and(static_cast<uint8_t>(~kind)); }

 private:
  std::atomic<bool>& summary_;
  std::atomic<uint8_t> kinds_{0};
};

}  // namespace cobnut
