#include "shard/ordered_lock.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>

#include "base/clock.h"
#include "base/interleave.h"
#include "base/spin.h"

namespace cobnut {

bool Patience::pause() {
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

// Nothing: work has queued at one of the shards that the thread keeps.
std::optional<Entering> await(ShardLock& lock, LockMode mode, std::span<ShardLock* const> kept,
                              const LoopPort* interrupter, Patience& patience) {
  WriterMark mark(lock);
  do {
    if (mode == LockMode::kAlone) mark.set_if_needed();
    if (!patience.pause()) return Entering::kImpatient;
    if (interrupter != nullptr && !interrupter->idle()) return Entering::kInterrupted;
    if (std::ranges::any_of(kept, &ShardLock::has_queued_work)) return std::nullopt;
  } while (!lock.admits(mode) || !lock.try_enter(mode));
  return Entering::kEntered;
}

}  // namespace

Entering enter_in_order(std::span<ShardLock* const> locks, LockMode mode, LoopPort& me,
                        Patience& patience, bool yields) {
  for (size_t next = 0; next < locks.size();) {
    const std::span<ShardLock* const> kept = locks.first(next);
    ShardLock& lock = *locks[next++];
    if (lock.try_enter(mode)) continue;
    const std::optional<Entering> end = await(lock, mode, kept, yields ? &me : nullptr, patience);
    if (end == Entering::kEntered) continue;
    for (ShardLock* each : kept) each->leave(mode, me);
    if (end) return *end;
    next = 0;
  }
  return Entering::kEntered;
}

bool enter_after_readers(ShardLock& lock) {
  if (!lock.try_claim()) return false;
  for (Patience patience; lock.has_readers();) {
    // A reader may need this core, or its command takes long.
    if (!patience.pause()) std::this_thread::sleep_for(std::chrono::microseconds(20));
  }
  return true;
}

}  // namespace cobnut
