#include "shard/ordered_lock.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>

#include "base/clock.h"
#include "base/interleave.h"
#include "base/spin.h"

namespace cobnut {

bool SpinBackoff::pause() {
  constexpr int kSpinsMax = 8;  // some hundred nanoseconds
  for (int i = 0; i < spins_; i++) spin_pause();
  spins_ = std::min(2 * spins_, kSpinsMax);
  interleave();
  const int64_t now_us = monotonic_clock_us();
  if (began_us_ == 0) began_us_ = now_us;
  waited_us_ = now_us - began_us_;
  return !is_over();
}

namespace {

// Keeps new readers out of a shard. It writes the lock's word only if there are readers.
class WriterMark {
 public:
  explicit WriterMark(ShardLock& lock) : lock_(lock) {}
  ~WriterMark() {
    if (is_set_) lock_.unmark_writer();
  }
  WriterMark(const WriterMark&) = delete;
  WriterMark& operator=(const WriterMark&) = delete;

  void set_if_needed() {
    if (is_set_ || !lock_.has_readers()) return;
    lock_.mark_writer();
    is_set_ = true;
  }

 private:
  ShardLock& lock_;
  bool is_set_ = false;
};

// Spins until `lock` is locked. Returns nullopt if work has queued at one of the `kept` shards.
std::optional<LockResult> await(ShardLock& lock, LockMode mode, std::span<ShardLock* const> kept,
                                const Mailbox* interrupter, SpinBackoff& backoff) {
  WriterMark mark(lock);
  do {
    if (mode == LockMode::kExclusive) mark.set_if_needed();
    if (!backoff.pause()) return LockResult::kTimedOut;
    if (interrupter != nullptr && !interrupter->idle()) return LockResult::kInterrupted;
    if (std::ranges::any_of(kept, &ShardLock::has_queued_work)) return std::nullopt;
  } while (!lock.admits(mode) || !lock.try_lock(mode));
  return LockResult::kLocked;
}

}  // namespace

LockResult lock_in_order(std::span<ShardLock* const> locks, LockMode mode, Mailbox& me,
                         SpinBackoff& backoff, bool is_interruptible) {
  for (size_t next = 0; next < locks.size();) {
    const std::span<ShardLock* const> kept = locks.first(next);
    ShardLock& lock = *locks[next++];
    if (lock.try_lock(mode)) continue;
    const std::optional<LockResult> end =
        await(lock, mode, kept, is_interruptible ? &me : nullptr, backoff);
    if (end == LockResult::kLocked) continue;
    for (ShardLock* each : kept) each->unlock(mode, me);
    if (end) return *end;
    next = 0;
  }
  return LockResult::kLocked;
}

static bool await_readers(const ShardLock& lock, int64_t most_us) {
  for (SpinBackoff backoff; lock.has_readers();) {
    if (backoff.waited_us() >= most_us) return false;
    // A reader may need this core, or its command takes long.
    if (!backoff.pause()) std::this_thread::sleep_for(std::chrono::microseconds(20));
  }
  return true;
}

bool lock_after_readers(ShardLock& lock) {
  return lock.try_claim() && await_readers(lock, INT64_MAX);
}

// Work queues behind a slow reader, so later calls do not wait for the same one again.
bool lock_after_readers(ShardLock& lock, int64_t most_us, Mailbox& helper) {
  if (lock.has_queued_work() || !lock.try_claim()) return false;
  if (await_readers(lock, most_us)) return true;
  lock.unlock_to(helper);  // it only clears HELD, so the readers may still be there
  return false;
}

bool lock_within_spin(ShardLock& lock) {
  SpinBackoff backoff;
  return lock.try_lock() ||
         await(lock, LockMode::kExclusive, {}, nullptr, backoff) == LockResult::kLocked;
}

}  // namespace cobnut
