#include "executor/deferred/script_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/prefetch.h"
#include "executor/home_loop.h"
#include "shard/lock_checks.h"
#include "shard/ordered_lock.h"

namespace cobnut {

ScriptQueue::ScriptQueue(HomeLoop& home)
    : home_(home), prefetcher_(home.server.shards), script_shards_(home.server) {
  home.script_shards = &script_shards_;
}

void ScriptQueue::run() {
  DEBUG_ASSERT(holds_no_shard());
  if (added_.empty() && parallel_.empty() && waiting_.empty()) return wake_next();
  if (added_.size() > 1) prefetch_keys();
  for (QueuedScript* script : added_)
    (script->has_script_lock ? waiting_ : parallel_).push_back(script);
  added_.clear();
  run_parallel();
  if (!waiting_.empty() && !has_lent_lock_ && (!has_asked_ || sequencer().may_lock_scripts(*this)))
    run_with_script_lock();
  // The replies are delivered last, so that other loops can have the script lock meanwhile.
  for (Message* reply : replies_) reply->deliver();
  replies_.clear();
}

void ScriptQueue::run_soon() {
  if (is_called_.exchange(true)) return;
  home_.mailbox.post_call([this] {
    is_called_.exchange(false);
    run();
  });
}

void ScriptQueue::wake_next() {
  if (std::exchange(owes_wake_, false)) sequencer().wake_next();
}

// Spins only once for each wait, so that a slow script elsewhere does not slow down every turn of
// this loop. If spinning fails, the loop with the script lock may lack a core, so the next waits do
// not spin.
bool ScriptQueue::run_after_spinning() {
  constexpr int64_t kTurnOfScriptsUs = 2 * SpinBackoff::kUsualUs;
  constexpr size_t kWaitsAfterFailure = 16;
  if (!has_asked_ || has_spun_) return false;
  if (waits_without_spin_ > 0) {
    waits_without_spin_--;
    has_spun_ = true;
    return false;
  }
  for (SpinBackoff backoff(kTurnOfScriptsUs); !sequencer().may_lock_scripts(*this);) {
    if (!home_.mailbox.idle()) return false;
    if (backoff.pause()) continue;
    waits_without_spin_ = kWaitsAfterFailure;
    has_spun_ = true;
    return false;
  }
  run();
  return true;
}

void ScriptQueue::run_with_script_lock() {
  has_asked_ = !sequencer().try_lock_scripts(*this);
  if (has_asked_) return;
  has_spun_ = false;
  const int64_t began_ns = coarse_clock_ns();
  for (size_t i = 0; i < kScriptsAtOnce && !waiting_.empty(); i++) {
    QueuedScript* const script = waiting_.front();
    waiting_.pop_front();
    has_lent_lock_ = !start(script);
    if (has_lent_lock_) return;
    if (coarse_clock_ns() != began_ns) break;
  }
  release_script_lock();
}

void ScriptQueue::release_script_lock() {
  has_lent_lock_ = false;
  owes_wake_ = true;
  sequencer().unlock_scripts(home_.mailbox, true);
  if (!waiting_.empty()) run_soon();
}

// True: the script has ended, and is gone.
bool ScriptQueue::start(QueuedScript* script) {
  if (lock_shards(script)) return script->run_locked(home_.mailbox, replies_);
  queue_for_shards(script);
  return false;
}

// The loop serves its other clients when the coarse clock moves on.
void ScriptQueue::run_parallel() {
  if (parallel_.empty()) return;
  const int64_t began_ns = coarse_clock_ns();
  const bool is_limited = home_.server.options.current().script_keys == ScriptKeys::kAll;
  while (!is_limited || parallel_running_ < kYieldingMax) {
    QueuedScript* const script = parallel_.front();
    parallel_.pop_front();
    if (is_limited) {
      start_proven(script);
    } else {
      start(script);
    }
    if (parallel_.empty()) return;
    if (coarse_clock_ns() != began_ns) return run_soon();
  }
}

// A queued script keeps its shard until its own loop gets to it. If all scripts of a hot key
// queued, each would spin in vain first, and the convoy would never end. So a script that finds a
// queue waits for the script lock instead, which lets only one of them queue at a time.
void ScriptQueue::start_proven(QueuedScript* script) {
  const auto finds_queue = [script] {
    return std::ranges::any_of(script->locks, &ShardLock::has_queued_work);
  };
  const bool may_spin = waiting_.empty() || !finds_queue();
  if (may_spin && lock_shards(script)) {
    script->run_locked(home_.mailbox, replies_);
  } else if (may_spin && !finds_queue()) {
    queue_for_shards(script);
  } else {
    script->has_script_lock = true;
    waiting_.push_back(script);
  }
}

std::unique_ptr<CommandLocks> ScriptQueue::begin_parallel() {
  parallel_running_++;
  if (spare_shards_ == nullptr) return std::make_unique<CommandLocks>(home_.server);
  return std::move(spare_shards_);
}

void ScriptQueue::end_parallel(std::unique_ptr<CommandLocks> shards) {
  DEBUG_ASSERT(shards->late_count() == 0);  // I40
  shards->end(home_.mailbox);
  spare_shards_ = std::move(shards);
  if (parallel_running_-- == kYieldingMax && !parallel_.empty()) run_soon();
}

// Messages do not interrupt the wait, since a script can only queue afterwards, and would keep the
// script lock for longer.
bool ScriptQueue::lock_shards(QueuedScript* script) {
  SpinBackoff backoff;
  return lock_in_order(script->locks, LockMode::kExclusive, home_.mailbox, backoff, false) ==
         LockResult::kLocked;
}

void ScriptQueue::queue_for_shards(QueuedScript* script) {
  home_.counters.transactions_queued.add();
  submit(script, home_.mailbox);
}

// Prefetches under shared locks, and before the script lock is taken, so that it delays nobody for
// long.
void ScriptQueue::prefetch_keys() {
  for (const QueuedScript* script : added_) prefetch_for_writing(script->locks.front());
  for (const QueuedScript* script : added_) {
    const Request request = script->request();
    const KeyRange range = key_range(*request.spec, request.args.argv());
    for (size_t i = 0; range.count <= Prefetcher::kEntriesAtOnce && i < range.count; i++) {
      const Position position = key_position(request.args[range.arg_index(i)]);
      if (home_.locks.try_lock(home_.server.shards.index_of(position), LockMode::kShared))
        prefetcher_.add_inner(script->db(), position, true);
    }
  }
  prefetcher_.warm_inner();
  home_.locks.unlock_all();
}

}  // namespace cobnut
