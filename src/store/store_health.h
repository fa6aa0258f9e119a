// Tracks whether the store of one map works, and counts its requests. The map's threads report each
// query and each batch. After five failures in a row the store has an outage: clients then get the
// error at once, instead of waiting for it. Any thread may use this class.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "metrics/store_stats.h"

namespace cobnut::store {

constexpr size_t kKeyShownInLog = 128;  // bytes

class StoreHealth {
 public:
  explicit StoreHealth(const std::string& map_name);

  // Loads and writes are tracked apart, because a store may answer queries and yet take no writes.
  enum Side : uint8_t { kLoads, kWrites };
  // The kind of operation that has worked or failed.
  enum class Operation : uint8_t {
    kSession,  // a ping or a fence
    kRequest,  // a query or a batch
    kSameKey,  // a request whose keys may be to blame; only the first such failure counts
  };
  // Ends a run of failures. If a request has failed, only a successful request is logged as the
  // recovery, and a ping is not.
  void note_success(Side side, Operation what);
  void note_failure(Side side, Operation what, const std::string& cause);
  // Notes that the writer's session works. After two seconds without a failure that counts, this
  // ends an outage, so that a few bad keys cannot keep write-throughs out for long.
  void note_session(bool is_outbox_empty);
  void note_duration(Side side, int64_t us);  // Records how long one request took.
  void note_error(const std::string& cause);  // Records an error that is not the store's fault.
  void note_refusal(const std::string& key, const std::string& cause);
  void set_fenced(bool fenced);
  // Says why this server leaves the store to another one, which counts as fenced. nullptr ends it.
  void set_held_back(const char* why);
  // An empty text clears these two.
  void set_writers_flaw(const std::string& warning);  // why cobnut_writers cannot be used
  void set_held_up(const std::string& key);           // the key for whose write others wait
  void note_lost_commits();  // The database lacks a batch that it has confirmed.

  bool is_failing(Side side) const { return failures_in_a_row_[side].load() > 0; }
  bool is_fenced() const { return is_fenced_.load() || held_back_.load() != nullptr; }
  std::string last_error() const;
  // Returns the error that clients get during an outage, or an empty string if there is none.
  std::string outage(Side side) const;
  StoreStats stats() const;

  std::atomic<uint64_t> loads{0}, rows_written{0};

 private:
  static constexpr uint32_t kOutageFailures = 5;

  const std::string shown_name_;
  std::array<std::atomic<uint32_t>, 2> failures_in_a_row_{};
  std::array<std::atomic<uint64_t>, 2> requests_{}, requests_us_{};
  std::atomic<uint64_t> failures_{0}, rows_refused_{0}, lost_commits_{0};
  std::atomic<bool> is_fenced_{false};
  std::atomic<const char*> held_back_{nullptr};
  mutable Mutex mutex_;
  std::string last_error_ GUARDED_BY(mutex_);
  // By Side. Unlike last_error_, these are not the refusal of some key.
  std::array<std::string, 2> outage_causes_ GUARDED_BY(mutex_);
  std::string writers_flaw_ GUARDED_BY(mutex_), held_up_by_ GUARDED_BY(mutex_);
  int64_t refusal_logged_ms_ GUARDED_BY(mutex_) = 0;
  // When the last failure of writes came that was counted towards an outage.
  int64_t counted_ms_ GUARDED_BY(mutex_) = 0;
  // For each side, the kind of the failure that was logged, until its recovery is logged too.
  std::array<std::optional<Operation>, 2> logged_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store
