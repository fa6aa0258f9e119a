// The options in force. CONFIG SET publishes a new Options object, and loops read the newest one
// without a lock. At the start of each turn a loop says which version it reads from now on, and
// before it sleeps that it reads none. An old object is freed when no loop reads it any more.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

class PublishedOptions {
 public:
  PublishedOptions(Options initial, size_t loops);

  // A loop between its announce() and quiet(), another thread inside OptionsReadGuard (I21), or
  // main before the loops run.
  const Options& current() const { return *current_.load(std::memory_order_acquire); }

  uint64_t version() const { return version_.load(); }  // rises with each update; any thread

  // Reader `index` (a loop has its own number) drops what it read before and may read current()
  // from now on / reads nothing until it announces again.
  void announce(size_t index) {
    uint64_t version = version_.load(std::memory_order_seq_cst);
    for (;;) {  // once, unless a new version was published meanwhile
      seen_[index].version.store(version, std::memory_order_seq_cst);
      const uint64_t newest = version_.load(std::memory_order_seq_cst);
      if (newest == version) return;
      version = newest;
    }
  }
  void quiet(size_t index) { seen_[index].version.store(UINT64_MAX, std::memory_order_release); }

  // The readers that are no loops: the last ones. One thread at a time is each of them.
  enum class Other : uint8_t { kMain, kReplication, kSync, kHttp, kBus, kSettings };
  static constexpr size_t kOthers = 6;
  size_t index_of(Other reader) const {
    return seen_.size() - kOthers + static_cast<size_t>(reader);
  }

  // Any thread. `change` edits a copy; its error leaves everything as it was. Returns with the copy
  // in force.
  Status update(const std::function<Status(Options&)>& change);

 private:
  struct Version {
    uint64_t version;
    std::unique_ptr<const Options> options;
  };
  struct alignas(64) Seen {
    std::atomic<uint64_t> version{UINT64_MAX};
  };

  std::atomic<const Options*> current_;
  std::atomic<uint64_t> version_{1};
  std::vector<Seen> seen_;
  Mutex mutex_;                                       // writers only
  std::vector<Version> versions_ GUARDED_BY(mutex_);  // the last is in force
};

// A thread that is no loop reads the options only within such a scope, or while the thread of such
// a scope waits for it (I21). REQUIRES: there is no other such scope of this reader now.
class OptionsReadGuard {
 public:
  explicit OptionsReadGuard(PublishedOptions& options,
                            PublishedOptions::Other reader = PublishedOptions::Other::kMain)
      : options_(options), index_(options.index_of(reader)) {
    options_.announce(index_);
  }
  ~OptionsReadGuard() { options_.quiet(index_); }
  OptionsReadGuard(const OptionsReadGuard&) = delete;
  OptionsReadGuard& operator=(const OptionsReadGuard&) = delete;

 private:
  PublishedOptions& options_;
  const size_t index_;
};

}  // namespace cobnut
