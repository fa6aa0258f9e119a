// Prevents deadlocks among those that hold some shards and wait for others (I3). There are two
// kinds.
//
// A job over several shards joins the grant queues of all of them in one critical section of the
// sequencer. So any two jobs stand in the same order in every queue that they share. Only commands
// that found a busy shard come here, for 30 to 50 ns a shard.
//
// A script that uses only its KEYS is such a job (I40). Any other script may lock any shard at any
// time (late_lock.h), and cannot be undone. So it needs the script lock:
//
//   - A script has the script lock exclusively. Its loop takes it before any shard.
//   - Jobs over several shards share it, from submit() to their last grant. A job of one shard
//     needs none, since it holds nothing while it waits.
//   - A waiter for the script lock holds no shard, and stands in a list. Jobs leave their list in
//     the order of submit().
//   - While scripts and jobs both wait, they take turns.
//   - A free script lock goes to the loop that asks first, since a sleeping one takes long to wake.
//     A loop that has been first in the list for kFairAfterUs gets it next.
//
// Any thread. One mutex guards it all, and is held for no system call.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "shard/shard_lock.h"

namespace cobnut {

// A loop that has scripts to run.
class ScriptLockWaiter {
 public:
  virtual ~ScriptLockWaiter() = default;
  // Any thread, which may hold shards. The loop must call try_lock_scripts() again soon.
  virtual void on_script_lock_free() = 0;
};

class alignas(64) Sequencer {
 public:
  void submit(MultiShardJob* job, Mailbox& me);

  // False: the waiter stands in the list now, and only a later call that succeeds takes it out.
  bool try_lock_scripts(ScriptLockWaiter& waiter);
  // The waiting jobs are submitted, so commands of others may run in this call. Loops that spin see
  // the script lock at once. With `returns`, one that sleeps is woken only if its turn has come:
  // the caller takes the script lock again soon, or calls wake_next().
  void unlock_scripts(Mailbox& me, bool returns = false);
  void wake_next();
  // Whether try_lock_scripts() may succeed. It takes no mutex, so a loop can spin on it.
  bool may_lock_scripts(const ScriptLockWaiter& waiter) const {
    const ScriptLockWaiter* const next_owner = next_owner_.load(std::memory_order_relaxed);
    return users_.load(std::memory_order_relaxed) == 0 &&
           (next_owner == nullptr || next_owner == &waiter);
  }
  // Returns when the loop that has the script lock now has unlocked it. A later script sees all
  // that the caller has written before. REQUIRES: the thread is no loop, and holds no shard.
  void await_running_scripts();

  static constexpr int64_t kFairAfterUs = 1000;

 private:
  friend class MultiShardJob;
  struct Waiting {
    ScriptLockWaiter* waiter;
    int64_t since_us;  // monotonic: when it came, or became the first
  };
  static constexpr int kScript = -1;

  std::unique_lock<std::mutex> lock();
  void append(MultiShardJob* job);
  void end_sharing();
  ScriptLockWaiter* pass_on();

  std::mutex mutex_;
  // These two change under the mutex.
  std::atomic<int> users_{0};  // the jobs that share the script lock, or kScript
  std::atomic<ScriptLockWaiter*> next_owner_{nullptr};  // no other loop may take the script lock
  uint64_t turns_ = 0;                                  // how often a loop has unlocked it
  std::vector<MultiShardJob*> jobs_;  // waiting jobs: at most one for each client or task
  std::vector<Waiting> waiters_;      // at most one for each loop
};

Sequencer& sequencer();  // there is one per process

}  // namespace cobnut
