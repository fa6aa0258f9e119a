// The shards that a loop holds or shares for its current batch. It locks them one by one as it
// finds their keys, and keeps the order of shard_guard.h: lock, set the time, record changes,
// unlock. In a shard that it shares, it only reads (keyspace/read_context.h).
//
// One Effects serves all batches, and only while somebody reads changes: making one for each batch
// would cost every GET. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "command_api/changes/effects.h"
#include "keyspace/read_context.h"
#include "keyspace/scopes.h"
#include "server_state/server.h"
#include "shard/mailbox.h"
#include "shard/ordered_lock.h"

namespace cobnut {

class BatchLocks {
 public:
  BatchLocks(Server& server, Mailbox& mailbox, LoopCounters& counters);

  bool empty() const { return indexes_.empty() && shared_.empty(); }
  bool has(size_t index, LockMode mode = LockMode::kExclusive) const {
    return modes_[index] >= mode;
  }
  // These two have the shards that are held exclusively.
  const ShardSet& set() const { return set_; }
  std::span<const uint32_t> indexes() const { return indexes_; }
  // Whether clients are blocked on keys in a shard that is held exclusively.
  bool have_waiters() const { return have_waiters_; }

  // Fetches the cache lines that try_lock() and the command will use. It has no other effect.
  void expect(size_t index, LockMode mode) const {
    if (!has(index, mode)) server_.shards[index]->prefetch_fields(mode);
  }
  // False: the shard is busy. Those that were locked before stay locked.
  bool try_lock(size_t index, LockMode mode = LockMode::kExclusive);
  Shard* busy() const { return busy_; }  // at which try_lock() has failed last
  // Unlocks all shards, and then waits for these (ordered_lock.h). The waits add up from one
  // kInterrupted to the next, since the loop comes back with the same request.
  LockResult await(std::span<Shard* const> shards, LockMode mode);

  // The monotonic time of the batch. It is never before the time of an locked shard.
  int64_t clock_ms() const { return clock_ms_; }
  void set_clock(int64_t clock_ms) { clock_ms_ = clock_ms; }
  // Gives that time to the shards and to the reader, for all that runs until they are unlocked.
  void set_shard_times();
  // False while the batch is gathered and while its shards are unlocked. Nothing may change in them
  // then, because they lack their time and their recorder (I19).
  bool is_running() const { return is_running_; }
  int64_t now_ms() const { return now_ms_; }  // Unix time, as of set_shard_times()
  ReadContext& reading() { return reading_; }

  // Records the changes of these shards until they are unlocked. REQUIRES: effects() is nullptr.
  void record();
  Effects* effects() const { return recording_; }  // nullptr: nothing is recorded

  void unlock_all();
  // The positions that replies from the shards just unlocked have to wait for.
  bool has_log_needs() const { return log_needs_.any(); }
  AwaitedPositions take_log_needs() { return std::exchange(log_needs_, {}); }
  Awaits take_awaits(const Request& request) { return effects_.take_awaits(request); }

 private:
  void add(Shard& shard, LockMode mode);

  Server& server_;
  Mailbox& mailbox_;
  std::vector<LockMode> modes_;  // indexed by shard
  ShardSet set_;
  std::vector<uint32_t> indexes_;  // the same shards, in the order in which they were locked
  std::vector<uint32_t> shared_;   // the shards with a shared lock. Some may be upgraded by now
  int64_t clock_ms_ = 0;
  int64_t now_ms_ = 0;
  Shard* busy_ = nullptr;
  std::vector<ShardLock*> awaited_;
  int64_t waited_us_ = 0;  // for the request that was interrupted
  bool have_waiters_ = false;
  bool is_running_ = false;
  [[no_unique_address]] ChangePermit permit_;
  Effects* recording_ = nullptr;  // effects_, or nullptr
  AwaitedPositions log_needs_;
  Effects effects_;
  ReadContext reading_;
};

}  // namespace cobnut
