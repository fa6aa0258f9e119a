// Queues the scripts of one loop's clients, and each EXEC with a script inside. They run between
// batches, one after the other.
//
// A script that may use any key needs the script lock (shard/sequencer.h). The loop takes that lock
// once for several scripts. A script that yields, or has to queue for its first shards, keeps the
// script lock, and no other such script starts. While the loop waits for the script lock, it serves
// its other clients.
//
// A parallel script uses only its KEYS. Either analysis of its text has shown that (a proven
// script), or `script-keys declared` enforces it. It locks all its shards before it starts, and
// needs no script lock (I40).
//
// Each client has at most one script here (I6). Owner: the loop's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "command_api/request.h"
#include "executor/batch/prefetcher.h"
#include "executor/locks/command_locks.h"
#include "shard/sequencer.h"

namespace cobnut {

struct HomeLoop;

// The interface of a script that ScriptQueue can run.
class QueuedScript : public MultiShardJob {
 public:
  virtual Request request() const = 0;
  virtual int db() const = 0;
  // Runs the script directly, without submit(). Its own loop has locked all of its shards, and the
  // script takes over these locks. Returns true if the script has ended and is deleted, with its
  // reply in `replies`. Returns false if it resumes later.
  virtual bool run_locked(Mailbox& me, std::vector<Message*>& replies) = 0;
};

class ScriptQueue final : private ScriptLockWaiter {
 public:
  explicit ScriptQueue(HomeLoop& home);

  // Queues a script. The next run() starts it, if it can.
  void add(QueuedScript* script) { added_.push_back(script); }
  bool has_some() const { return !added_.empty() || !waiting_.empty() || owes_wake_; }
  void run();       // REQUIRES: the thread holds no shard
  void run_soon();  // posts a message that calls run(); any thread may call it
  // Spins for the script lock, and runs the scripts if it becomes free. Returns true in that case.
  // Call it only when the loop has nothing else to do.
  bool run_after_spinning();
  // Wakes a sleeping loop that waits for the script lock. Call it when this loop's pipelines have
  // no further script for now.
  void wake_next();
  // Releases the script lock, after the script that kept it has unlocked its shards.
  void release_script_lock();
  // Call begin_parallel() before a parallel script runs, and end_parallel() after it. The next
  // script reuses the buffers of `shards`.
  std::unique_ptr<CommandLocks> begin_parallel();
  void end_parallel(std::unique_ptr<CommandLocks> shards);

  // Maximum number of scripts that run each time the loop takes the script lock. The loop also
  // releases the lock when the coarse clock advances.
  static constexpr size_t kScriptsAtOnce = 32;
  // While this many proven scripts are suspended, the loop starts no further one. Each needs an
  // interpreter, and brings the others nearer to busy-reply-threshold. A limit of two lets short
  // scripts overtake a slow one. With `script-keys declared`, the number of shards is the only
  // limit.
  static constexpr size_t kYieldingMax = 2;

 private:
  void on_script_lock_free() override { run_soon(); }
  void prefetch_keys();
  bool lock_shards(QueuedScript* script);
  void queue_for_shards(QueuedScript* script);
  void run_parallel();
  void start_proven(QueuedScript* script);
  bool start(QueuedScript* script);
  void run_with_script_lock();

  HomeLoop& home_;
  Prefetcher prefetcher_;
  CommandLocks script_shards_;
  std::unique_ptr<CommandLocks> spare_shards_;
  size_t parallel_running_ = 0;
  std::vector<QueuedScript*> added_;
  std::deque<QueuedScript*> parallel_;  // parallel scripts that have not started yet
  std::deque<QueuedScript*> waiting_;   // scripts that wait for the script lock
  std::vector<Message*> replies_;       // replies of the scripts that have ended in this run()
  bool has_asked_ = false;              // true while the sequencer lists this queue as a waiter
  // True if the loop has given up spinning for the script lock, until it next gets that lock.
  bool has_spun_ = false;
  bool owes_wake_ = false;
  size_t waits_without_spin_ = 0;
  bool has_lent_lock_ = false;  // true while a suspended or queued script keeps the script lock
  std::atomic<bool> is_called_{false};  // true while the message of run_soon() is pending
};

}  // namespace cobnut
