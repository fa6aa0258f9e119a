// MULTI, EXEC and WATCH: what a client has queued, and which keys it watches.
//
// Between MULTI and EXEC every request is checked and kept. EXEC then gets the shards of all queued
// keys and of all watched keys at once (Route::kQueued), looks whether a watched key has changed,
// and runs the queue. So other clients see all of it or nothing. EXEC always runs on the loop of
// its connection, since queued commands may need their session.
//
// Owner: the session, and so its loop.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "clients/owned_args.h"
#include "clients/session.h"
#include "command_api/request.h"
#include "keyspace/listeners/watches.h"
#include "shard/shard_map.h"

namespace cobnut {

struct TransactionAdmission;

class Transaction {
 public:
  struct Queued {
    const CommandSpec* spec;
    Args args;
  };
  struct Watched {
    int db;
    std::string name;
    Position position;
    Key key() const { return Key(name, position); }
  };

  // `held` counts the watched keys and the queue's own memory. The destructor does not use it.
  explicit Transaction(HeldMemory& held) : held_(held) {}

  // The transaction and the shard's table each have a copy of the key.
  static size_t watch_bytes(Bytes key) { return 320 + 2 * key.size(); }

  // Whether the process has the memory to queue these arguments too.
  bool can_queue(Args args) const { return bytes_ < kUncheckedBytes || can_grow(args); }
  // The arguments stay where they are until keep_args(), since EXEC often comes in the same turn.
  // `arena` belongs to that turn.
  void queue(const Request& request, Arena& arena);
  // Copies the arguments that are still views into the input (I18). It is called at the end of the
  // turn, and before EXEC has to wait for shards.
  void keep_args();
  std::span<const Queued> queued() const { return queue_; }
  uint64_t flags() const { return flags_; }  // the union over all queued commands
  size_t bytes() const { return bytes_; }    // the size of the copied arguments
  // How many keys the queued commands name.
  size_t key_count() const { return key_count_; }
  // Whether EXEC can run in a batch, because each queued command could: it needs its keys and
  // nothing else, and is quick.
  bool joins_batch() const {
    constexpr uint64_t kNeedsMore = kSolo | kAtHome | kBlocking | kMayYield;
    return only_keys_ && (flags_ & kNeedsMore) == 0 && queue_.size() <= kJoinMax &&
           key_count_ <= kJoinMax && watched_.empty();
  }
  void fail() { failed_ = true; }  // EXEC will refuse
  bool failed() const { return failed_; }
  void clear_queue();

  // REQUIRES: the key's shard is held.
  void watch(const ShardMap& shards, int db, const Key& key);
  const std::vector<Watched>& watched() const { return watched_; }
  // Returns whether a watched key has changed, and unwatches all. REQUIRES: their shards are held.
  bool changed_and_unwatch(const ShardMap& shards);
  // Forgets them all without holding a shard: jobs remove them from the shards' tables.
  void unwatch(const ShardMap& shards, Mailbox& mailbox);

  // Set while EXEC runs the queue. The scripts of the queue share it
  // (executor/admission/admission.h).
  TransactionAdmission* admission = nullptr;

 private:
  static constexpr size_t kJoinMax = 32;       // commands, and keys
  static constexpr size_t kCapacityKept = 16;  // the capacity that an empty vector keeps
  static constexpr size_t kUncheckedBytes = 64 << 10;
  static constexpr size_t kQueuedBytes = sizeof(Queued) + sizeof(OwnedArgs);  // without arguments

  bool can_grow(Args args) const;
  void clear_watched();

  std::vector<Queued> queue_;
  std::deque<OwnedArgs> owned_args_;  // owned_args_[i] backs queue_[i]; later ones are still views
  uint64_t flags_ = 0;
  bool only_keys_ = true;
  size_t key_count_ = 0;
  size_t bytes_ = 0;
  bool failed_ = false;
  std::vector<Watched> watched_;
  WatchMark mark_;
  HeldMemory& held_;
};

// Whether the session keeps this request for EXEC instead of running it.
inline bool queues(const Session& session, const CommandSpec* spec) {
  return session.queueing() && (spec == nullptr || !(spec->flags & kInMulti));
}
// The flags of all queued commands if the request is an EXEC that will run them, else 0.
inline uint64_t queued_flags(const Request& request) {
  const bool runs_queue = request.spec->route == Route::kQueued && request.session->queueing();
  return runs_queue ? request.session->transaction->flags() : 0;
}
// Whether it is an EXEC that can run in a batch.
inline bool runs_quick_queue(const Request& request) {
  return request.spec != nullptr && request.spec->route == Route::kQueued &&
         request.session->queueing() && request.session->transaction->joins_batch();
}
// Whether it runs on a fiber: a script, or EXEC with one in its queue.
inline bool may_yield(const Request& request) {
  return ((request.spec->flags | queued_flags(request)) & kMayYield) != 0;
}

}  // namespace cobnut
