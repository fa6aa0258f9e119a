// The lock of one shard, and commands that need several shards.
//
// A loop that needs a free shard enters it and runs its command there, on its own thread. If the
// shard is held, the command goes into the shard's queue, and the thread that holds the shard runs
// the queue before it leaves. So no loop depends on another being scheduled. Sending each command
// to a thread that owns the shard was half as fast for single commands in a prototype with two
// threads, and far slower when a thread was not scheduled.
//
// The state of a shard is one word of four bits:
//
//   HELD     a thread holds the shard
//   QUEUE    commands wait in its queue
//   GRANTS   commands over several shards wait in its grant queue
//   DRAIN    some loop has a Drain of this shard in its run queue
//
// A thread leaves by a compare-and-swap of this word, which fails if work has arrived meanwhile. So
// no work is missed between the last look and the leaving.
//
// Several shards: a thread enters one after another, and never waits. If one is busy, it leaves
// those that it has, and submit() puts the job into the grant queues of all its shards, in one
// critical section of the sequencer. Thus two jobs stand in the same order in every queue that they
// share, which rules out deadlocks. Each shard is granted to the job at the head of its queue. The
// loop that grants the last shard of a job runs the job from its own run queue.
//
// QUEUE and GRANTS are hints: they may be set for a moment while the queue is empty. A queue may
// also have work before its bit is set. The thread that brought the work then sets the bit, and
// attends to the shard itself if nobody holds it (I5).
//
// No command runs inside another one. leave() runs the commands of others only after the thread's
// own command has ended. push() and submit() may be called by a thread that still holds shards;
// they then put a Drain into its run queue instead of running anything.
//
// Cost: entering and leaving a free shard is two atomic read-modify-writes, about 5 ns.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "base/assert.h"
#include "base/interleave.h"
#include "base/mpsc.h"
#include "shard/port.h"

namespace cobnut {

class ShardLock;

// A command for one shard that was busy. The thread that holds the shard calls run_held() once,
// before it leaves. run_held() posts the reply to the loop that the command came from (I16). After
// push() only run_held() may touch the job.
class Job : public Message {
 public:
  virtual void run_held(ShardLock& lock, LoopPort& me) = 0;
  void deliver() override { ASSERT(false); }  // for those that are posted afterwards
};

// A command over several shards, one of which was busy. execute() is called once, while all of them
// are held, from the run queue of the loop that granted the last one. It posts the reply itself
// (I16), and the shards are left after it. The job may run before submit() has returned. It must
// stay alive until finished() is called.
class MultiShardJob : public Message, public Runnable {
 public:
  virtual void execute(LoopPort& me) = 0;
  // All shards are left, and nothing refers to the job any more. It may delete itself here, or be
  // submitted again.
  virtual void finished(LoopPort& me) = 0;
  void deliver() override { ASSERT(false); }  // for those that are posted before

  // Fixed before submit(): the shards, each once, in ascending order. It never grows afterwards
  // (I3).
  std::vector<ShardLock*> locks;
  // Fixed before submit(): the loop that execute() must run on. nullptr: the one that grants the
  // last shard. The shards stay held while the job travels to its loop.
  LoopPort* runs_on = nullptr;

  // execute() sets this to go on later: it is called again in another turn of the loop. The shards
  // stay held, but the thread does not count as holding them, so that it may serve others.
  // REQUIRES: runs_on.
  bool rests = false;
  // execute() sets this beside `rests`, to be called again only after resume().
  bool awaits_resume = false;
  // Any thread, once after each such rest.
  void resume() { runs_on->post(&way_home_); }

  // Runnable. Inline, so that the class has no key function: tests are built with run-time types,
  // the library is not, and a vtable of the library's would be without them.
  void run(LoopPort& me) final { run_granted(me); }

 private:
  friend class ShardLock;
  friend void submit(MultiShardJob*, LoopPort&);
  struct Link : MpscNode {
    MultiShardJob* job = nullptr;
  };
  struct WayHome final : Message {
    explicit WayHome(MultiShardJob& travelling) : job(travelling) {}
    void deliver() override { job.runs_on->enqueue(&job); }
    void discard() override {}
    MultiShardJob& job;
  };
  void granted(LoopPort& me);      // the last shard, by a command on the loop `me`
  void run_granted(LoopPort& me);  // execute, pop from each grant queue, leave each, finished

  std::vector<Link> links_;           // one per lock: its place in the grant queue
  std::atomic<uint32_t> pending_{0};  // shards not yet granted
  WayHome way_home_{*this};
};

class ShardLock {
 public:
  explicit ShardLock(uint32_t id) : id_(id), drain_(*this) {}

  uint32_t id() const { return id_; }
  bool held() const { return (word() & kHeld) != 0; }  // by somebody
  // For assertions (I1). Release builds do not know who holds the shard: held() then.
  bool held_by_this_thread() const { return held() && holder_.is_this_thread(); }
  uint32_t word() const { return word_.load(std::memory_order_relaxed); }  // for dumps

  // Fails if the shard is held, and also if a job over several shards (I4) or a command waits for
  // it.
  bool try_enter() {
    uint32_t word = 0;
    if (!word_.compare_exchange_strong(word, kHeld) &&
        !(word == kDrain && word_.compare_exchange_strong(word, kDrain | kHeld))) {
      return false;
    }
    entered();
    return true;
  }

  // Runs the commands in the queue, at most kDrainMax of them; the rest runs from this loop's run
  // queue. Then gives the shard to the multi-shard job that waits first, or frees it.
  // REQUIRES: the caller holds the shard.
  void leave(LoopPort& me) {
    uint32_t word = kHeld;
    if (word_.compare_exchange_strong(word, 0)) {
      HeldCount::left();
    } else {
      leave_busy(me);
    }
  }

  // Queues a job for a shard that could not be entered. If the shard has become free meanwhile the
  // job runs at once, or from the run queue when the caller holds another shard.
  void push(Job* job, LoopPort& me);

  // leave() for a thread that is no loop: it runs nothing. If work has arrived meanwhile, the loop
  // `helper` gets a message to do it.
  void leave_to(LoopPort& helper);

  // Jobs. A leaving loop spends at most about 64 us on the commands of others, at 1 us each.
  static constexpr int kDrainMax = kStressBuild ? 4 : 64;

  // The bits of word().
  static constexpr uint32_t kHeld = 1;
  static constexpr uint32_t kGrants = 2;
  static constexpr uint32_t kQueue = 4;
  static constexpr uint32_t kDrain = 8;

 private:
  // The thread that entered last: in debug and sanitizer builds, else nobody asks.
  struct Holder {
#if COBNUT_DEBUG_ASSERTS
    void set() { thread.store(HeldCount::this_thread(), std::memory_order_relaxed); }
    bool is_this_thread() const {
      return thread.load(std::memory_order_relaxed) == HeldCount::this_thread();
    }
    std::atomic<const void*> thread{nullptr};
#else
    void set() {}
    bool is_this_thread() const { return true; }
#endif
  };

  friend class MultiShardJob;
  friend void submit(MultiShardJob*, LoopPort&);

  // Makes a loop run the queue of this shard later. It stands in the loop's run queue, or in its
  // inbox if a thread that is no loop has left the shard. Only the thread that sets kDrain may use
  // it, and that bit is set once at a time.
  class Drain final : public Message, public Runnable {
   public:
    explicit Drain(ShardLock& lock) : lock_(lock) {}
    void deliver() override { loop->enqueue(this); }
    void discard() override {}
    void run(LoopPort& me) override { lock_.drain_later(me); }
    LoopPort* loop = nullptr;  // whose inbox it is posted to

   private:
    ShardLock& lock_;
  };

  void entered() {
    HeldCount::entered();
    holder_.set();
  }
  bool take();
  void leave_busy(LoopPort& me);
  int drain(int budget, LoopPort& me);
  bool grant(LoopPort& me);
  void append(MultiShardJob::Link* link);
  void leave_granted(MultiShardJob::Link* link, LoopPort& me);
  void attend(LoopPort& me);
  void drain_later(LoopPort& me);

  std::atomic<uint32_t> word_{0};
  const uint32_t id_;
  MpscQueue queue_;   // of Job; any loop pushes, the holder pops (I15)
  MpscQueue grants_;  // of MultiShardJob::Link; pushed under the sequencer, popped by the holder
  Drain drain_;
  [[no_unique_address]] Holder holder_;
};

// May be called while shards are held, also some of the job's own: it never runs before
// the caller has left those, and never inside submit().
void submit(MultiShardJob* job, LoopPort& me);

}  // namespace cobnut
