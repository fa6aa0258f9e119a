// The keys of one shard whose values are being fetched, and the recent answers. The first miss of a
// key begins a fetch, and later ones join it. An answer stays until its requests have run: if it
// went into the keyspace at once, a small map could evict it first, again and again.
//
// A change of a key cancels its fetch, also one that has its answer (rule O3 of
// src/store/README.md). Its requests then ask again. MAP.EVICT and a change that the store reports
// only outdate it: no later request joins it, but its answer is still new enough for those that
// came before.
//
// A reload is a fetch beside the key or its outbox entry. Clients may change fields of a hash
// meanwhile. It collects these changes, so a busy key cannot starve it (F10).
//
// Owner: the thread that holds the shard. The thread of the source writes the answer.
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

// It fires when it has its answer. Times are monotonic.
struct Fetch : Signal {
  Fetch(Bytes its_key, int64_t now_ms, uint64_t its_role_epoch)
      : key(its_key), began_ms(now_ms), role_epoch(its_role_epoch) {}

  const std::string key;
  const int64_t began_ms;
  const uint64_t role_epoch;                // ReplicationState::role_epoch
  std::atomic<int64_t> wanted_until_ms{0};  // when its last request gives up

  // The source writes these before it fires.
  StoreRow row;
  std::string error;  // empty: `row` is the answer
  int64_t answered_ms = 0;
  int64_t fresh_until_ms = 0;  // a request that began after the answer may use it until then

  // These belong to the thread that holds the shard.
  bool is_reload = false;  // until its answer is used
  // All parts that the store has lacked at any time since the fetch began; nullptr: none.
  std::shared_ptr<const RowChange> pending;
  bool is_outdated = false;  // and no change has cancelled it since
  // How many running requests have taken the answer for "no such row". The commands inside their
  // EXEC or script may do so too.
  int absent_for = 0;

  // Whether a request that began then may use the fetch.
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

  FetchPointer find(Bytes key) const;  // never one that is outdated
  bool is_taken_for_absent(Bytes key) const;
  void add(FetchPointer fetch);  // in place of the one that find() returns
  void note_use(const FetchPointer& fetch);
  // The key has got this entry; nullptr: one without a value.
  void note_change(Bytes key, const RowChange* change);
  void cancel_unless_reloads(Bytes key);
  void outdate(Bytes key);
  void outdate_map(MapNumber map);
  void cancel(Bytes key);
  void cancel_if(const std::function<bool(Bytes key)>& is_concerned);
  // Forgets the answers that no request waits for and none may use. Call it now and then.
  void sweep(int64_t now_ms);
  bool empty() const { return tables_ == nullptr; }  // Then there is nothing to sweep.

 private:
  static constexpr size_t kBytesMax = 1 << 20;  // above it, "no such row" is not remembered

  struct Tables {
    // Both by views of Fetch::key.
    std::unordered_map<Bytes, FetchPointer> current;
    std::unordered_multimap<Bytes, FetchPointer> outdated;
    size_t bytes = 0;  // what `current` takes
  };

  static size_t bytes_of(const Fetch& fetch) { return sizeof(Fetch) + fetch.key.size(); }
  FetchPointer take_out(Bytes key);
  template <typename Predicate>
  void cancel_unless(Bytes key, Predicate goes_on);
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;

  Keyspace& keyspace_;
  std::unique_ptr<Tables> tables_;  // It listens to the keyspace while they exist.
};

}  // namespace cobnut
