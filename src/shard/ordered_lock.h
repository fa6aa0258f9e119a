// Functions that spin on busy shards instead of queueing. A busy shard is usually held by another
// loop's batch, for a few microseconds. Queueing a command costs both loops more than that. It also
// makes try_lock() fail for all other threads (I4), and if they queued too, the lock convoy would
// never end.
//
// A thread waits for shards in ascending order, and keeps those that it has, so waiting threads
// cannot deadlock. Jobs and scripts follow no such order, but they queue at the shards that they
// need. So when work queues at a shard that a waiting thread holds, the thread unlocks all its
// shards and starts again.
#pragma once

#include <cstdint>
#include <span>

#include "shard/shard_lock.h"

namespace cobnut {

// Exponential backoff for a thread that spins on an atomic word. The pauses grow, so that the
// word's writer can keep the cache line. The time limit counts from the first pause.
class SpinBackoff {
 public:
  // The default time limit, which is about as long as two batches take. It is short because the
  // lock's holder may have been preempted.
  static constexpr int64_t kUsualUs = 80;

  explicit SpinBackoff(int64_t most_us = kUsualUs) : most_us_(most_us) {}
  bool pause();  // Spins briefly. Returns false once the time limit is reached.
  bool is_over() const { return waited_us_ >= most_us_; }
  int64_t waited_us() const { return waited_us_; }

 private:
  const int64_t most_us_;
  int64_t began_us_ = 0;  // monotonic time of the first pause
  int64_t waited_us_ = 0;
  int spins_ = 1;
};

enum class LockResult : uint8_t {
  kLocked,
  // The loop has other work to do first. A job in its run queue may hold the awaited shard.
  kInterrupted,
  kTimedOut,
};

// Locks all of `locks`, or none. With `is_interruptible`, it gives up as soon as the loop `me` has
// other work.
// REQUIRES: `locks` is in ascending order, and the thread holds no shard.
LockResult lock_in_order(std::span<ShardLock* const> locks, LockMode mode, Mailbox& me,
                         SpinBackoff& backoff, bool is_interruptible = true);

// Like try_lock(), for background work that cannot queue. Overlapping readers could starve it, so
// it keeps new readers out and waits until the current ones have finished their batches.
// REQUIRES: the thread holds no shard, not even as a reader.
bool lock_after_readers(ShardLock& lock);
// Like try_lock(), but waits up to `most_us` for current readers. It is for a thread that a slow
// reader must not stall, such as an event loop. After a timeout, the loop `helper` runs the work
// that has queued meanwhile.
bool lock_after_readers(ShardLock& lock, int64_t most_us, Mailbox& helper);
// Locks exclusively, spinning briefly while a writer or readers hold the shard. Returns false on a
// timeout.
bool lock_within_spin(ShardLock& lock);

}  // namespace cobnut
