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

constexpr size_t kKeyShownInLog = 128;  // The log shows at most this many bytes of a key.

class StoreHealth {
 public:
  explicit StoreHealth(const std::string& map_name);

  // Loads and writes are tracked apart, because a store may answer queries and yet take no writes.
  enum Side : uint8_t { kLoads, kWrites };
  // The kind of operation that has worked or failed.
  enum class Operation : uint8_t {
    kSession,  // a ping, or taking the writer lock
    kRequest,  // a query or a batch
    kSameKey,  // a request whose key may be at fault; it counts only as the first failure in a row
  };
  // Resets the count of failures in a row, and logs the recovery if a failure was logged. After a
  // failed request, a mere ping or lock (kSession) logs no recovery, since requests may still fail.
  void note_success(Side side, Operation what);
  void note_failure(Side side, Operation what, const std::string& cause);
  // Notes that the writer's connection works. With no pending writes, that counts as a success.
  // Otherwise it lifts an outage once no failure has been counted for two seconds. This is needed
  // because no write-through is sent during an outage, so none could succeed and end it.
  void note_session(bool is_outbox_empty);
  void note_duration(Side side, int64_t us);  // Records how long one request took.
  void note_error(const std::string& cause);  // Records an error that is not the store's fault.
  void note_refusal(const std::string& key, const std::string& cause);
  void set_fenced(bool fenced);
  // Records why this server must not write to the store, for example because it is a staging copy.
  // is_fenced() is then true, until this function is called with nullptr.
  void set_held_back(const char* why);
  // The next two setters clear their state when they get an empty text.
  void set_writers_flaw(const std::string& warning);  // why cobnut_writers cannot be used
  void set_held_up(const std::string& key);           // the key whose write holds up others
  void note_lost_commits();  // Notes that the database has lost a batch that it had confirmed.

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
  // The cause of the last failure of loads and of writes, indexed by Side. Unlike last_error_,
  // these never hold the refusal of a single key.
  std::array<std::string, 2> outage_causes_ GUARDED_BY(mutex_);
  std::string writers_flaw_ GUARDED_BY(mutex_), held_up_by_ GUARDED_BY(mutex_);
  int64_t refusal_logged_ms_ GUARDED_BY(mutex_) = 0;
  // When the last write failure that counted towards an outage happened.
  int64_t counted_ms_ GUARDED_BY(mutex_) = 0;
  // For each Side, the operation whose failure was logged. Logging the recovery clears the entry.
  std::array<std::optional<Operation>, 2> logged_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store
