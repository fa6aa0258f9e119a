#include "executor/locks/batch_locks.h"

#include <sched.h>

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "base/prefetch.h"

namespace cobnut {
namespace {

bool runs_on_one_cpu() noexcept {
  cpu_set_t cpus;
  return sched_getaffinity(0, sizeof cpus, &cpus) == 0 && CPU_COUNT(&cpus) == 1;
}

// In a process that starts on one CPU, the holder of a shard cannot run while a loop spins for it.
const bool kSpinsInVain = runs_on_one_cpu();

}  // namespace

BatchLocks::BatchLocks(Server& server, Mailbox& mailbox, LoopCounters& counters)
    : server_(server),
      mailbox_(mailbox),
      modes_(server.shards.size()),
      set_(server.shards),
      reading_(counters) {
  indexes_.reserve(server.shards.size());
  shared_.reserve(server.shards.size());
}

[[gnu::always_inline]] inline void BatchLocks::add(Shard& shard, LockMode mode) {
  const uint32_t index = shard.lock.id();
  modes_[index] = mode;
  clock_ms_ = std::max(clock_ms_, shard.keyspace.clock_ms());
  if (mode == LockMode::kShared) return shared_.push_back(index);
  set_.add_shard(index);
  indexes_.push_back(index);
  have_waiters_ |= shard.has_waiters();
}

[[gnu::noinline, gnu::flatten]] bool BatchLocks::try_lock(size_t index, LockMode mode) {
  if (has(index, mode)) return true;
  Shard& shard = *server_.shards[index];
  if (has(index, LockMode::kShared) ? shard.lock.try_upgrade() : shard.lock.try_lock(mode)) {
    add(shard, mode);
    return true;
  }
  busy_ = &shard;
  return false;
}

// An interrupted wait counts as a quarter of the spin time at least: a script that yields on this
// loop interrupts every wait at once.
LockResult BatchLocks::await(std::span<Shard* const> shards, LockMode mode) {
  unlock_all();
  awaited_.clear();
  for (Shard* shard : shards) awaited_.push_back(&shard->lock);
  SpinBackoff backoff(kSpinsInVain ? 0 : SpinBackoff::kUsualUs - waited_us_);
  const LockResult end = lock_in_order(awaited_, mode, mailbox_, backoff);
  waited_us_ += std::max(backoff.waited_us(), SpinBackoff::kUsualUs / 4);
  if (end == LockResult::kInterrupted && waited_us_ < SpinBackoff::kUsualUs) return end;
  waited_us_ = 0;
  if (end != LockResult::kLocked) return LockResult::kTimedOut;
  for (Shard* shard : shards) add(*shard, mode);
  return end;
}

void BatchLocks::set_shard_times() {
  DEBUG_ASSERT(empty() || server_.lifecycle.phase() != Phase::kLastSave);
  const Timestamp now = timestamp_now(clock_ms_);
  now_ms_ = now.unix_ms;
  reading_.begin(now);
  is_running_ = true;
  for (const uint32_t index : indexes_) {
    Keyspace& keyspace = server_.shards[index]->keyspace;
    keyspace.set_time(now);
    permit_.add(keyspace);
  }
}

void BatchLocks::record() {
  DEBUG_ASSERT(effects() == nullptr);
  for (const uint32_t index : indexes_) server_.shards[index]->keyspace.prefetch_for_recorder();
  recording_ = &effects_;
  effects_.begin(server_.change_listeners);
  for (const uint32_t index : indexes_) effects_.attach(*server_.shards[index]);
  for (const uint32_t index : shared_) {
    if (!has(index)) effects_.attach_reader(*server_.shards[index]);
  }
}

void BatchLocks::unlock_all() {
  if (recording_ != nullptr) [[unlikely]] {
    log_needs_ = effects_.finish();
    recording_ = nullptr;
  }
  is_running_ = false;
  permit_.end();
  reading_.end();
  // Other readers have taken some of these cache lines, so prefetch them all together.
  for (const uint32_t index : shared_) prefetch_for_writing(&server_.shards[index]->lock);
  for (const uint32_t index : shared_) {
    if (has(index)) continue;
    modes_[index] = LockMode::kNone;
    server_.shards[index]->lock.unlock_shared(mailbox_);
  }
  shared_.clear();
  for (const uint32_t index : indexes_) {
    modes_[index] = LockMode::kNone;
    set_.remove_shard(index);
    prefetch_for_writing(
        &server_.shards[index]->lock);  // unlock_all() reads this line, then writes it
    server_.shards[index]->unlock(mailbox_);
  }
  indexes_.clear();
  have_waiters_ = false;
}

}  // namespace cobnut
