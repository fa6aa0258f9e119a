// The scripts of one loop's clients that are about to run, and each EXEC with a script inside. They
// run between batches, one after the other.
//
// A script that may use any key needs the script lock (shard/sequencer.h). The loop takes it once
// for several scripts. If one of them yields, or has to queue for its first shards, it keeps the
// script lock and no other such script starts. While the loop lacks the script lock, it serves its
// other clients.
//
// A parallel script uses only its KEYS, by proof or by `script-keys declared`. It gets all its
// shards before it starts, and needs no script lock (I40).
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

// What the queue needs of a script.
class QueuedScript : public MultiShardJob {
 public:
  virtual Request request() const = 0;
  virtual int db() const = 0;
  // Runs the script without submit(). Its own loop has locked all of its shards, and the script
  // takes them over. True: the script has ended and is gone, and its reply is in `replies`. False:
  // it resumes later.
  virtual bool run_locked(Mailbox& me, std::vector<Message*>& replies) = 0;
};

class ScriptQueue final : private ScriptLockWaiter {
 public:
  explicit ScriptQueue(HomeLoop& home);

  // The next run() starts it, if it can.
  void add(QueuedScript* script) { added_.push_back(script); }
  bool has_some() const { return !added_.empty() || !waiting_.empty() || owes_wake_; }
  void run();       // REQUIRES: the thread holds no shard
  void run_soon();  // any thread: by a message
  // For a loop that has nothing else to do: spins for the script lock. True: scripts have run.
  bool run_after_spinning();
  // The pipelines of this loop have no further script for now. A loop that sleeps gets the script
  // lock.
  void wake_next();
  // The script that has kept the script lock has unlocked its shards.
  void take_lock_back();
  // These bracket the run of a parallel script. The next one reuses the buffers of `shards`.
  std::unique_ptr<CommandLocks> begin_parallel();
  void end_parallel(std::unique_ptr<CommandLocks> shards);

  // The most scripts that run in one turn with the script lock. A turn also ends when the coarse
  // clock moves on.
  static constexpr size_t kScriptsAtOnce = 32;
  // While so many proven scripts yield, the loop starts no further one. Each takes an interpreter
  // and brings the others nearer to busy-reply-threshold. Two let short scripts pass a slow one.
  // With `script-keys declared` the number of shards is the only limit.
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
  std::deque<QueuedScript*> parallel_;  // not started yet
  std::deque<QueuedScript*> waiting_;   // for the script lock
  std::vector<Message*> replies_;       // from the scripts that have ended in this run()
  bool has_asked_ = false;              // the sequencer lists it as a waiter
  bool has_spun_ = false;               // since it last had the script lock
  bool owes_wake_ = false;
  size_t waits_without_spin_ = 0;
  bool has_lent_lock_ = false;          // to a script that yields or has queued
  std::atomic<bool> is_called_{false};  // the message of run_soon() is on its way
};

}  // namespace cobnut
