// The shards that a loop has locked, exclusively or shared, for its current batch. It locks them
// one by one as it finds their keys. It keeps the order of shard_guard.h: lock, set the time,
// record changes, unlock. Under a shared lock it only reads (keyspace/read_context.h).
//
// All batches reuse one Effects, because creating one for each batch would slow down every GET. It
// records only while there is a change listener. Owner: the loop's thread.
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
  // set() and indexes() both return the shards that are locked exclusively.
  const ShardSet& set() const { return set_; }
  std::span<const uint32_t> indexes() const { return indexes_; }
  // Whether clients are blocked on keys in a shard that is held exclusively.
  bool have_waiters() const { return have_waiters_; }

  // Fetches the cache lines that try_lock() and the command will use. It has no other effect.
  void expect(size_t index, LockMode mode) const {
    if (!has(index, mode)) server_.shards[index]->prefetch_fields(mode);
  }
  // Locks a shard without waiting. Returns false if it is busy. Shards locked earlier stay locked.
  bool try_lock(size_t index, LockMode mode = LockMode::kExclusive);
  Shard* busy() const { return busy_; }  // the shard at which try_lock() last failed
  // Unlocks all shards, and then waits briefly to lock `shards` (ordered_lock.h). After
  // kInterrupted, the next call continues the same time budget, because the loop retries the same
  // request.
  LockResult await(std::span<Shard* const> shards, LockMode mode);

  // Returns the monotonic time of the batch, which is never earlier than that of a locked shard.
  int64_t clock_ms() const { return clock_ms_; }
  void set_clock(int64_t clock_ms) { clock_ms_ = clock_ms; }
  // Sets the time of the locked shards and of reading() to clock_ms(). That time applies to
  // everything that runs until they are unlocked.
  void set_shard_times();
  // Returns true from set_shard_times() until the shards are unlocked. While the batch is still
  // being gathered, nothing may change in its shards, because their time is not set and changes are
  // not recorded (I19).
  bool is_running() const { return is_running_; }
  int64_t now_ms() const { return now_ms_; }  // Unix time, as of set_shard_times()
  ReadContext& reading() { return reading_; }

  // Records the changes of the locked shards until they are unlocked.
  // REQUIRES: effects() is nullptr.
  void record();
  Effects* effects() const { return recording_; }  // nullptr unless record() was called

  void unlock_all();
  // The AOF and backup positions that replies from the shards just unlocked must wait for.
  bool has_log_needs() const { return log_needs_.any(); }
  AwaitedPositions take_log_needs() { return std::exchange(log_needs_, {}); }
  Awaits take_awaits(const Request& request) { return effects_.take_awaits(request); }
  AwaitedPositions take_needs(const Request& request, const AwaitedPositions& needs) {
    return effects_.take_needs(request, needs);
  }

 private:
  void add(Shard& shard, LockMode mode);

  Server& server_;
  Mailbox& mailbox_;
  std::vector<LockMode> modes_;  // the lock that the batch has on each shard, by shard index
  ShardSet set_;
  std::vector<uint32_t> indexes_;  // the exclusively locked shards, in locking order
  // Shards that were locked in shared mode; some may have been upgraded since.
  std::vector<uint32_t> shared_;
  int64_t clock_ms_ = 0;
  int64_t now_ms_ = 0;
  Shard* busy_ = nullptr;
  std::vector<ShardLock*> awaited_;
  int64_t waited_us_ = 0;  // time already waited for the request whose await() was interrupted
  bool have_waiters_ = false;
  bool is_running_ = false;
  [[no_unique_address]] ChangePermit permit_;
  Effects* recording_ = nullptr;  // points to effects_ while recording, otherwise nullptr
  AwaitedPositions log_needs_;
  Effects effects_;
  ReadContext reading_;
};

}  // namespace cobnut
