// Prevents deadlocks among jobs and scripts, which both hold some shards while they wait for others
// (I3).
//
// A multi-shard job joins the grant queues of all its shards in one critical section of the
// sequencer. So any two jobs have the same order in every queue that they share. Only commands that
// found a busy shard come here, at a cost of 30 to 50 ns for each shard.
//
// A script that uses only its KEYS runs as such a job (I40). Any other script may lock any shard at
// any time (late_lock.h), and cannot be rolled back. So it needs the script lock:
//
//   - A script holds the script lock exclusively. Its loop takes it before any shard.
//   - Multi-shard jobs share it, from submit() until their last shard is granted. A job with one
//     shard does not need it, because it holds nothing while it waits.
//   - Loops and jobs that wait for the script lock hold no shard, and are kept in lists. Jobs leave
//     their list in the order of submit().
//   - While scripts and jobs both wait, they take turns.
//   - A free script lock goes to the loop that asks first, because a sleeping loop is slow to wake.
//     But a loop that has been first in the list for kFairAfterUs gets it next.
//
// Any thread may call these functions. One mutex guards all state, and is never held across a
// system call.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "shard/shard_lock.h"

namespace cobnut {

// An event loop that waits for the script lock.
class ScriptLockWaiter {
 public:
  virtual ~ScriptLockWaiter() = default;
  // Tells the loop that it must call try_lock_scripts() again soon. It is called on any thread,
  // which may hold shards.
  virtual void on_script_lock_free() = 0;
};

class alignas(64) Sequencer {
 public:
  void submit(MultiShardJob* job, Mailbox& me);

  // Tries to take the script lock. If it returns false, `waiter` is in the waiting list, and stays
  // there until a later call succeeds.
  bool try_lock_scripts(ScriptLockWaiter& waiter);
  // Releases the script lock, and submits the waiting jobs, so other clients' commands may run in
  // this call. Spinning loops see the free lock at once. `returns` promises that the caller will
  // soon take the lock again or call wake_next(). A sleeping loop is then woken only if it has
  // waited for kFairAfterUs.
  void unlock_scripts(Mailbox& me, bool returns = false);
  void wake_next();
  // Returns whether try_lock_scripts() may succeed. It takes no mutex, so a loop can spin on it.
  bool may_lock_scripts(const ScriptLockWaiter& waiter) const {
    const ScriptLockWaiter* const next_owner = next_owner_.load(std::memory_order_relaxed);
    return users_.load(std::memory_order_relaxed) == 0 &&
           (next_owner == nullptr || next_owner == &waiter);
  }
  // Blocks until the current holder of the script lock has released it. Later scripts see all that
  // the caller wrote before the call.
  // REQUIRES: the thread is not an event loop, and holds no shard.
  void await_running_scripts();

  static constexpr int64_t kFairAfterUs = 1000;

 private:
  friend class MultiShardJob;
  struct Waiting {
    ScriptLockWaiter* waiter;
    int64_t since_us;  // monotonic time when the waiter joined the list, or became its first entry
  };
  static constexpr int kScript = -1;

  std::unique_lock<std::mutex> lock();
  void append(MultiShardJob* job);
  void end_sharing();
  ScriptLockWaiter* pass_on();

  std::mutex mutex_;
  // -- The next two fields are written only under the mutex.
  // Number of jobs that share the script lock, or kScript while a script holds it.
  std::atomic<int> users_{0};
  // If set, the only loop that may take the script lock next.
  std::atomic<ScriptLockWaiter*> next_owner_{nullptr};
  uint64_t turns_ = 0;  // number of times that a loop has released the script lock
  // Jobs that wait for the script lock, at most one for each client or task.
  std::vector<MultiShardJob*> jobs_;
  std::vector<Waiting> waiters_;  // loops that wait for the script lock, each listed once
};

Sequencer& sequencer();  // returns the single Sequencer of the process

}  // namespace cobnut
