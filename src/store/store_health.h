// How the store of one map has fared lately. Its threads report each query and each batch. After
// five failures in a row, clients get the error at once instead of waiting for it. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "metrics/store_stats.h"

namespace cobnut::store {

class StoreHealth {
 public:
  explicit StoreHealth(const std::string& map_name);

  // A store may answer queries and yet take no writes.
  enum Side : uint8_t { kLoads, kWrites };
  // What has worked or failed.
  enum class Operation : uint8_t {
    kSession,  // a ping or a fence
    kRequest,  // a query or a batch
    kSameKey,  // a request whose keys may be the cause, or have failed before
  };
  // Only a request shows that requests work again, so only that is logged after they have failed.
  void note_success(Side side, Operation what);
  void note_failure(Side side, Operation what, const std::string& cause);
  // The writer's session works. So a few bad keys keep no write-through out for long.
  void note_session(bool is_outbox_empty);
  void note_duration(Side side, int64_t us);  // records how long one request took
  void note_error(const std::string& cause);  // the error does not count against the store
  void note_refusal(const std::string& key, const std::string& cause);
  void set_fenced(bool fenced);

  bool is_failing(Side side) const { return failures_in_a_row_[side].load() > 0; }
  bool is_fenced() const { return is_fenced_.load(); }
  std::string last_error() const;
  std::string outage(Side side) const;  // the last error after five failures; else empty
  StoreStats stats() const;

  std::atomic<uint64_t> loads{0}, rows_written{0};

 private:
  static constexpr uint32_t kOutageFailures = 5;

  const std::string shown_name_;
  std::array<std::atomic<uint32_t>, 2> failures_in_a_row_{};
  std::array<std::atomic<uint64_t>, 2> requests_{}, requests_us_{};
  std::atomic<uint64_t> failures_{0}, rows_refused_{0};
  std::atomic<bool> is_fenced_{false};
  mutable Mutex mutex_;
  std::string last_error_ GUARDED_BY(mutex_);
  int64_t refusal_logged_ms_ GUARDED_BY(mutex_) = 0;
  int64_t counted_ms_ GUARDED_BY(mutex_) = 0;  // the last failure of writes that has counted
  std::array<std::optional<Operation>, 2> logged_
      GUARDED_BY(mutex_);  // the failure that the log tells of
};

}  // namespace cobnut::store
