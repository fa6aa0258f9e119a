// How the store of one map has fared lately. Its threads report each question and each batch. After
// five failures in a row, clients get the error at once instead of waiting for it. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

#include "base/mutex.h"
#include "metrics/store_facts.h"

namespace cobnut::store {

class StoreHealth {
 public:
  explicit StoreHealth(const std::string& map_name);

  // A store may answer questions and yet take no writes.
  enum Side : uint8_t { kLoads, kWrites };
  void note_success(Side side);
  void note_failure(Side side, const std::string& cause);
  void note_refusal(const std::string& key, const std::string& cause);
  void set_fenced(bool fenced);

  bool is_failing(Side side) const { return failures_in_a_row_[side].load() > 0; }
  bool is_fenced() const { return is_fenced_.load(); }
  std::string last_error() const;
  std::string outage(Side side) const;  // the last error after five failures; else empty
  StoreFacts facts() const;

  std::atomic<uint64_t> loads{0}, rows_written{0};

 private:
  static constexpr uint32_t kOutageFailures = 5;

  const std::string shown_name_;
  std::array<std::atomic<uint32_t>, 2> failures_in_a_row_{};
  std::atomic<uint64_t> failures_{0}, rows_refused_{0};
  std::atomic<bool> is_fenced_{false};
  mutable Mutex mutex_;
  std::string last_error_ GUARDED_BY(mutex_);
  int64_t refusal_logged_ms_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::store
