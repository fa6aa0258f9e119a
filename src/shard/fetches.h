// Tracks the fetches of one shard, and their recent answers. A fetch loads a missing key from the
// database behind its map (the store). The first miss of a key starts a fetch, and later misses
// join it. An answer is kept here until its requests have run. If it went into the keyspace at
// once, a small map could evict it before they run, again and again.
//
// A change of a key cancels its fetch, even one that is already answered (rule O3 of
// src/store/README.md). The waiting requests then fetch again. MAP.EVICT, or a change that the
// store reports, only marks the fetch as outdated. No later request joins an outdated fetch, but
// earlier requests may still use its answer.
//
// A reload is a fetch for a key that is already in memory or has an outbox entry. Clients may
// change hash fields meanwhile. A reload collects these changes instead of being cancelled, so that
// it also completes for a busy key (F10).
//
// Owner: the thread that holds the shard. The thread that reads from the store writes the answer.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

#include "keyspace/keyspace.h"
#include "shard/row_change.h"
#include "shard/signal.h"

namespace cobnut {

// The load of one key from a store. Its Signal fires when the answer arrives. Times are monotonic.
struct Fetch : Signal {
  Fetch(Bytes its_key, int64_t now_ms, uint64_t its_role_epoch)
      : key(its_key), began_ms(now_ms), role_epoch(its_role_epoch) {}

  const std::string key;
  const int64_t began_ms;
  const uint64_t role_epoch;                // ReplicationState::role_epoch when the fetch began
  std::atomic<int64_t> wanted_until_ms{0};  // time at which the last waiting request times out

  // -- The thread that reads from the store writes these fields before it fires the signal.
  StoreRow row;
  std::string error;        // why the fetch failed, or empty if `row` is valid
  bool is_refused = false;  // The error is about the content of this row.
  int64_t answered_ms = 0;
  // Until this time, requests that began after the answer may still use it.
  int64_t fresh_until_ms = 0;

  // -- These fields belong to the thread that holds the shard.
  // Whether the fetch reloads a key that is in memory or has an outbox entry. Cleared when the
  // answer is used.
  bool is_reload = false;
  // All client changes that were missing from the store at any time since the fetch began, or null
  // if there were none.
  std::shared_ptr<const RowChange> pending;
  // Whether only earlier requests may use the answer. Cleared if a change cancels the fetch.
  bool is_outdated = false;
  // Number of running requests that have accepted the answer "no such row". Commands inside their
  // EXEC or script may accept it too.
  int absent_for = 0;

  // Returns whether a request that began at `request_began_ms` may use this fetch.
  bool serves(int64_t request_began_ms, int64_t now_ms) const {
    return !has_fired() || answered_ms >= request_began_ms || now_ms < fresh_until_ms;
  }
};
using FetchPointer = std::shared_ptr<Fetch>;

class Fetches final : private MutationListener {
 public:
  explicit Fetches(Keyspace& keyspace) : keyspace_(keyspace) {}
  Fetches(const Fetches&) = delete;
  Fetches& operator=(const Fetches&) = delete;

  // Returns the key's fetch, or null. It never returns an outdated fetch.
  FetchPointer find(Bytes key) const;
  // Returns the answer by which a running request takes the key for absent, or null.
  const Fetch* taken_for_absent(Bytes key) const;
  void add(FetchPointer fetch);  // adds a fetch, replacing the one that find() returns for its key
  void note_use(const FetchPointer& fetch);
  // Reports the key's new outbox entry, whose `change` is null if it has no value. A reload
  // collects the change if it can. Any other fetch is cancelled.
  void note_change(Bytes key, const RowChange* change);
  void cancel_unless_reloads(Bytes key);
  void outdate(Bytes key);
  void outdate_map(MapNumber map);
  void cancel(Bytes key);
  void cancel_if(const std::function<bool(Bytes key)>& is_concerned);
  // Drops the answers that no request waits for or may still use. Call it periodically.
  void sweep(int64_t now_ms);
  bool empty() const { return tables_ == nullptr; }  // returns true if sweep() has nothing to do

 private:
  // Memory limit in bytes, above which "no such row" answers are not cached.
  static constexpr size_t kBytesMax = 1 << 20;

  struct Tables {
    // The keys of both tables are views of Fetch::key.
    std::unordered_map<Bytes, FetchPointer> current;
    std::unordered_multimap<Bytes, FetchPointer> outdated;
    size_t bytes = 0;  // memory used by `current`
  };

  static size_t bytes_of(const Fetch& fetch) { return sizeof(Fetch) + fetch.key.size(); }
  FetchPointer take_out(Bytes key);
  template <typename Predicate>
  void cancel_unless(Bytes key, Predicate goes_on);
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;

  Keyspace& keyspace_;
  // Null while there are no fetches. This object listens to the keyspace only while the tables
  // exist.
  std::unique_ptr<Tables> tables_;
};

}  // namespace cobnut
