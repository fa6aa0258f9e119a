// The keys of one shard that a store is being asked for, and its recent answers. The first miss of
// a key begins a load, and later ones join it. An answer stays until its requests have run: if it
// went into the keyspace at once, a small map could evict it first, again and again.
//
// A change of a key cancels its load, also one that has its answer (rule O3 of
// src/store/README.md). That takes the load out of the table, so its requests ask again.
//
// Owner: the thread that holds the shard. The store's thread writes the answer.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>

#include "keyspace/keyspace.h"
#include "shard/row.h"

namespace cobnut {

// Times are monotonic.
struct Load {
  const std::string key;
  const int64_t began_ms;
  const uint64_t role;  // ReplicationState::epoch

  // The store's thread writes these, and then sets has_answer.
  Row row;
  std::string error;  // empty: `row` is the answer
  int64_t answered_ms = 0;
  int64_t fresh_until_ms = 0;  // a request that began after the answer may use it until then
  std::atomic<bool> has_answer{false};

  // How many running requests have taken the answer for "no such row". The commands inside their
  // EXEC or script may do so too.
  int absent_for = 0;

  // Whether a request that began then may use the load.
  bool serves(int64_t request_began_ms, int64_t now_ms) const {
    return !has_answer.load() || answered_ms >= request_began_ms || now_ms < fresh_until_ms;
  }
};
using LoadPointer = std::shared_ptr<Load>;

class Loads final : private MutationListener {
 public:
  explicit Loads(Keyspace& keyspace) : keyspace_(keyspace) {}
  Loads(const Loads&) = delete;
  Loads& operator=(const Loads&) = delete;

  LoadPointer find(Bytes key) const;
  void add(LoadPointer load);  // in place of another one of its key
  void note_use(const LoadPointer& load);
  void cancel(Bytes key);
  void cancel_all() { clear(); }
  // Forgets the answers that no request waits for and none may use. Call it now and then.
  void sweep(int64_t now_ms);

 private:
  static constexpr size_t kBytesMax = 1 << 20;  // above it, "no such row" is not remembered

  static size_t bytes_of(const Load& load) { return sizeof(Load) + load.key.size(); }
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void clear();

  Keyspace& keyspace_;
  std::unordered_map<Bytes, LoadPointer> loads_;  // by views of Load::key
  size_t bytes_ = 0;
  bool listens_ = false;
};

}  // namespace cobnut
