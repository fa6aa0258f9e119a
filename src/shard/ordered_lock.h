// Waiting for busy shards without queueing. Mostly another loop's batch holds them, for some
// microseconds. A queued command costs both loops more, and it makes try_lock() fail for everybody
// (I4): if they queued too, the convoy would never end.
//
// A thread waits for shards in ascending order, and keeps those that it has. So waiting threads
// form no cycle. Jobs and scripts keep no such order, but they queue at the shards that they need.
// So the thread unlocks all and begins again when work queues at a shard that it keeps.
#pragma once

#include <cstdint>
#include <span>

#include "shard/shard_lock.h"

namespace cobnut {

// Pauses for a thread that polls a word. They grow, so that its writer keeps the cache line. The
// time counts from the first pause.
class SpinBackoff {
 public:
  // About as long as two batches take. It stays short, since a holder can lose its core.
  static constexpr int64_t kUsualUs = 80;

  explicit SpinBackoff(int64_t most_us = kUsualUs) : most_us_(most_us) {}
  bool pause();  // false: the time is over
  bool is_over() const { return waited_us_ >= most_us_; }
  int64_t waited_us() const { return waited_us_; }

 private:
  const int64_t most_us_;
  int64_t began_us_ = 0;  // monotonic
  int64_t waited_us_ = 0;
  int spins_ = 1;
};

enum class LockResult : uint8_t {
  kLocked,
  kInterrupted,  // the loop has other work: a job in its run queue may hold the very shard
  kTimedOut,
};

// Locks all of `locks`, or none. `is_interruptible`: work for the loop interrupts it. REQUIRES:
// they are in ascending order, and the thread holds no shard.
LockResult lock_in_order(std::span<ShardLock* const> locks, LockMode mode, Mailbox& me,
                         SpinBackoff& backoff, bool is_interruptible = true);

// try_lock() for background work, which cannot queue. Readers can overlap for ever, so it keeps
// new ones out and waits until the others have ended their batches.
// REQUIRES: the thread holds and shares no shard.
bool lock_after_readers(ShardLock& lock);
// The same for a thread that has other work, such as a loop. A slow reader must not stall it, so it
// gives up after `most_us`. `helper` then sees to the work that has queued meanwhile.
bool lock_after_readers(ShardLock& lock, int64_t most_us, Mailbox& helper);
// Waits for a holder too, but gives up after a short spin.
bool lock_within_spin(ShardLock& lock);

}  // namespace cobnut
