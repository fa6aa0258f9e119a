// Tells the operator when the store fails in a new way, and when all that has failed works again.
// The sessions of one map share one OutageLog, because one client's reads say nothing about
// another's writes. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/mutex.h"
#include "store_program/one_line.h"

namespace cobnut::store_program {

class OutageLog {
 public:
  // What a request needs from the store. Each of these can fail while the others work.
  enum Need : uint8_t {
    kReader = 1,  // the session of a client that has not asked for a name
    kWriter = 2,  // the session of a client that has asked for one
    kLoad = 4,
    kSave = 8,
    kDelete = 16,
  };

  enum class Level : uint8_t { kNotice, kWarning };

  explicit OutageLog(std::function<void(Level, Bytes)> tell) : tell_(std::move(tell)) {}

  // `needs` has bits of Need.
  void note_failure(unsigned needs, Bytes cause) {
    constexpr size_t kToldCausesMax = 16;
    const std::string line = one_line(cause);
    const MutexLock lock(mutex_);
    failing_ |= needs;
    // A driver may repeat a cause with advice after it.
    if (std::ranges::any_of(logged_causes_, [&](Bytes told) { return line.starts_with(told); }))
      return;
    if (logged_causes_.size() == kToldCausesMax) logged_causes_.pop_front();
    logged_causes_.push_back(line);
    tell_(Level::kWarning, line);
  }

  void note_success(unsigned needs) {
    const MutexLock lock(mutex_);
    failing_ &= ~needs;
    if (failing_ != 0 || logged_causes_.empty()) return;
    logged_causes_.clear();
    tell_(Level::kNotice, "the store works again");
  }

 private:
  const std::function<void(Level, Bytes)> tell_;
  Mutex mutex_;
  unsigned failing_ GUARDED_BY(mutex_) = 0;
  std::deque<std::string> logged_causes_ GUARDED_BY(mutex_);  // the latest ones in this outage
};

}  // namespace cobnut::store_program
