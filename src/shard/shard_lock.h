// The lock of one shard, and commands that need several shards.
//
// A loop that needs a free shard locks it and runs its command there, on its own thread. If the
// shard is held, the command goes into the shard's queue, and the thread that holds the shard runs
// the queue before it unlocks. So no loop depends on another being scheduled. Sending each command
// to a thread that owns the shard was half as fast for single commands in a prototype with two
// threads, and far slower when a thread was not scheduled.
//
// The state of a shard is one word:
//
//   HELD     a thread holds the shard exclusively, or will when its readers have gone
//   QUEUE    commands wait in its queue
//   GRANTS   commands over several shards wait in its grant queue
//   DRAIN    some loop has a Drain of this shard in its run queue
//   writers  how many threads wait until the readers have gone
//   readers  how many threads share the shard. They change nothing in it
//
// A waiting writer keeps new readers out, and so does queued work. If work is queued, the last
// reader becomes the holder and runs it.
//
// A thread unlocks by a compare-and-swap of this word, which fails if work has arrived meanwhile.
// So no work is missed between the last check and the unlock.
//
// Several shards: a thread locks one after another. It may wait briefly for a busy one
// (ordered_lock.h). If that stays busy, the thread unlocks those that it has, and submit() puts the
// job into the grant queues of all its shards (sequencer.h). Each shard is granted to the job at
// the head of its queue. The loop that grants the last shard of a job runs the job from its own run
// queue.
//
// QUEUE and GRANTS are hints: they may be set for a moment while the queue is empty. A queue may
// also have work before its bit is set. The thread that brought the work then sets the bit, and
// attends to the shard itself if nobody holds it (I5).
//
// No command runs inside another one. unlock() runs the commands of others only after the thread's
// own command has ended. push() and submit() may be called by a thread that still holds shards;
// they then put a Drain into its run queue instead of running anything.
//
// Cost: locking and unlocking a free shard is two atomic read-modify-writes, about 5 ns.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/interleave.h"
#include "base/mpsc.h"
#include "shard/mailbox.h"

namespace cobnut {

class WorkFlag;
class ShardLock;

// How a thread has a shard. Each value allows all that the one before it does.
enum class LockMode : uint8_t { kNone, kShared, kExclusive };

// A command for one shard that was busy. The thread that holds the shard calls run_locked() once,
// before it unlocks. run_locked() posts the reply to the loop that the command came from (I16).
// After push() only run_locked() may touch the job.
class ShardJob : public Message {
 public:
  virtual void run_locked(ShardLock& lock, Mailbox& me) = 0;
  void deliver() override { ASSERT(false); }  // for those that are posted afterwards
};

// A command over several shards, one of which was busy. execute() is called once, while all of them
// are held, from the run queue of the loop that granted the last one. It posts the reply itself
// (I16), and the shards are unlocked after it. The job may run before submit() has returned. It
// must stay alive until finished() is called.
class MultiShardJob : public Message, public Runnable {
 public:
  virtual void execute(Mailbox& me) = 0;
  // All shards are unlocked, and nothing refers to the job any more. It may delete itself here, or
  // be submitted again.
  virtual void finished(Mailbox& me) = 0;
  void deliver() override { ASSERT(false); }  // for those that are posted before

  // Fixed before submit(): the shards, each once, in ascending order. It never grows afterwards
  // (I3).
  std::vector<ShardLock*> locks;
  // Fixed before submit(): the loop that execute() must run on. nullptr: the one that grants the
  // last shard. The shards stay held while the job is posted to its loop.
  Mailbox* runs_on = nullptr;
  // Fixed before submit(): its loop has taken the script lock for it (sequencer.h).
  bool has_script_lock = false;

  // execute() sets this to go on later: it is called again in another turn of the loop. The shards
  // stay held, but the thread does not count as holding them, so that it may serve others.
  // REQUIRES: runs_on.
  bool yields = false;
  // execute() sets this beside `yields`, to be called again only after resume().
  bool awaits_resume = false;
  // Any thread, once after each such yield.
  void resume() { runs_on->post(&resume_message_); }

  // Runnable. Inline, so that the class has no key function: tests are built with run-time types,
  // the library is not, and a vtable of the library's would be without them.
  void run(Mailbox& me) final { run_granted(me); }

 private:
  friend class LateLock;
  friend class Sequencer;
  friend class ShardLock;
  // Any thread, after the last grant. True: another thread takes the shards over, and the job does
  // not run.
  virtual bool hands_over() { return false; }
  bool shares_script_lock() const { return locks.size() > 1 && !has_script_lock; }

  struct Link : MpscNode {
    MultiShardJob* job = nullptr;
  };
  struct ResumeMessage final : Message {
    explicit ResumeMessage(MultiShardJob& its_job) : job(its_job) {}
    void deliver() override { job.runs_on->enqueue(&job); }
    void discard() override {}
    MultiShardJob& job;
  };
  void granted(Mailbox& me);      // the last shard, by a command on the loop `me`
  void run_granted(Mailbox& me);  // execute, pop from each grant queue, unlock each, finished

  std::vector<Link> links_;           // one per lock: its place in the grant queue
  std::atomic<uint32_t> pending_{0};  // shards not yet granted
  ResumeMessage resume_message_{*this};
};

class ShardLock {
 public:
  explicit ShardLock(uint32_t id) : id_(id), drain_(*this) {}

  uint32_t id() const { return id_; }
  bool held() const { return (word() & kHeld) != 0; }  // by somebody
  bool has_readers() const { return word_.load() >= kReader; }
  // The opposite of held(). If it is true, the caller sees all that earlier holders have done.
  bool is_unlocked() const { return (word_.load() & kHeld) == 0; }
  bool has_queued_work() const { return (word() & (kQueue | kGrants)) != 0; }
  // Whether try_lock() would succeed. It only reads, so the holder keeps the cache line.
  bool admits(LockMode mode) const { return (word() & keeps_out(mode)) == 0; }
  // For assertions (I1). Release builds do not know who holds the shard: held() then.
  bool held_by_this_thread() const { return held() && holder_.is_this_thread(); }
  uint32_t word() const { return word_.load(std::memory_order_relaxed); }  // for dumps

  // Fails if the shard is held or shared, and also if a job over several shards (I4) or a command
  // waits for it.
  bool try_lock() {
    for (uint32_t word = 0; !word_.compare_exchange_weak(word, word | kHeld);) {
      if (word & keeps_out(LockMode::kExclusive)) return false;
    }
    on_locked();
    return true;
  }
  // Locks as a reader. Fails if the shard is held, and if a writer or queued work waits for it.
  bool try_lock_shared() {
    for (uint32_t word = 0; !word_.compare_exchange_weak(word, word + kReader);) {
      if (word & keeps_out(LockMode::kShared)) return false;
    }
    LockCount::increment();
    return true;
  }
  bool try_lock(LockMode mode) {
    return mode == LockMode::kExclusive ? try_lock() : try_lock_shared();
  }
  // A reader becomes the holder, if it is the only one. Else it stays a reader.
  bool try_upgrade();

  // try_lock() that also succeeds while there are readers. The caller holds the shard as soon as
  // has_readers() is false, and must wait for that.
  bool try_claim();

  // The next thread that gets the shard exclusively raises `version`, before it changes anything.
  // False: the shard is held now. Any thread. REQUIRES: it is always the same `version`
  // (shard_sum.h). This sets the pointer and reads the word, and a writer does the reverse. So one
  // sees the other.
  bool watch(std::atomic<uint64_t>& version) {
    if (version_.load() == nullptr) version_.store(&version);
    return (word_.load() & kHeld) == 0;
  }
  // The next holder raises this flag too. So does the caller, if it finds queued work when it
  // unlocks.
  // REQUIRES: the caller holds the shard, and has called watch().
  void report_next_holder(WorkFlag* flag) { work_flag_ = flag; }

  // Between these two calls no new reader gets the lock.
  void mark_writer() { word_.fetch_add(kWriter); }
  void unmark_writer() { word_.fetch_sub(kWriter); }

  // Runs the commands in the queue, at most kDrainMax of them; the rest runs from this loop's run
  // queue. Then gives the shard to the multi-shard job that waits first, or frees it.
  // REQUIRES: the caller holds the shard.
  void unlock(Mailbox& me) {
    uint32_t word = kHeld;
    if (word_.compare_exchange_strong(word, 0)) {
      LockCount::decrement();
    } else {
      unlock_contended(me);
    }
  }

  // The same for a reader.
  void unlock_shared(Mailbox& me) {
    const uint32_t word = word_.fetch_sub(kReader);
    DEBUG_ASSERT(word >= kReader);
    if ((word & (kQueue | kGrants)) && take()) unlock_contended(me);
    LockCount::decrement();
  }
  void unlock(LockMode mode, Mailbox& me) {
    mode == LockMode::kExclusive ? unlock(me) : unlock_shared(me);
  }

  // Queues a job for a shard that could not be locked. If the shard has become free meanwhile the
  // job runs at once, or from the run queue when the caller holds another shard.
  void push(ShardJob* job, Mailbox& me);
  // The same for a function. One that touches keys needs post_with_shard() instead (I19).
  template <typename Function>
  void push_call(Function function, Mailbox& me) {
    class QueuedCall final : public ShardJob {
     public:
      explicit QueuedCall(Function function) : function_(std::move(function)) {}
      void run_locked(ShardLock&, Mailbox&) override {
        function_();
        delete this;
      }

     private:
      Function function_;
    };
    push(new QueuedCall(std::move(function)), me);
  }

  // unlock() for a thread that is no loop: it runs nothing. If work has arrived meanwhile, the loop
  // `helper` gets a message to do it.
  void unlock_to(Mailbox& helper);

  // The most jobs that one unlock() runs. So a loop spends at most about 64 us on the commands of
  // others, at 1 us each.
  static constexpr int kDrainMax = kStressBuild ? 4 : 64;

  // The bits of word().
  static constexpr uint32_t kHeld = 1;
  static constexpr uint32_t kGrants = 2;
  static constexpr uint32_t kQueue = 4;
  static constexpr uint32_t kDrain = 8;
  static constexpr uint32_t kWriter = 1 << 4;   // one of at most 16,383
  static constexpr uint32_t kReader = 1 << 18;  // the same

 private:
  static constexpr uint32_t kReaders = ~(kReader - 1);
  static constexpr uint32_t kWriters = kReader - kWriter;
  static constexpr uint32_t kTaken = kHeld | kReaders;  // somebody will look at the queues
  static constexpr uint32_t keeps_out(LockMode mode) {
    return kHeld | kQueue | kGrants | (mode == LockMode::kExclusive ? kReaders : kWriters);
  }

  // Remembers the thread that locked last. It is empty except in debug and sanitizer builds.
  struct Holder {
#if COBNUT_DEBUG_ASSERTS
    void set() { thread.store(LockCount::this_thread(), std::memory_order_relaxed); }
    bool is_this_thread() const {
      return thread.load(std::memory_order_relaxed) == LockCount::this_thread();
    }
    std::atomic<const void*> thread{nullptr};
#else
    void set() {}
    bool is_this_thread() const { return true; }
#endif
  };

  friend class LateLock;
  friend class MultiShardJob;
  friend class Sequencer;

  // Makes a loop run the queue of this shard later. It stands in the loop's run queue, or in its
  // inbox if a thread that is no loop has unlocked the shard. Only the thread that sets kDrain may
  // use it, and that bit is set once at a time.
  class Drain final : public Message, public Runnable {
   public:
    explicit Drain(ShardLock& lock) : lock_(lock) {}
    void deliver() override { loop->enqueue(this); }
    void discard() override {}
    void run(Mailbox& me) override { lock_.drain_later(me); }
    Mailbox* loop = nullptr;  // the loop that it is posted to

   private:
    ShardLock& lock_;
  };

  void on_locked() {
    LockCount::increment();
    became_holder();
  }
  void became_holder() {
    holder_.set();
    if (version_.load() != nullptr) [[unlikely]]
      tell_watchers();
  }
  void tell_watchers();
  void raise_work_flag();
  bool take();
  void unlock_contended(Mailbox& me);
  int drain(int budget, Mailbox& me);
  bool grant(Mailbox& me);
  void append(MultiShardJob::Link* link);
  void unlock_granted(MultiShardJob::Link* link, Mailbox& me);
  void attend(Mailbox& me);
  void drain_later(Mailbox& me);

  std::atomic<uint32_t> word_{0};
  const uint32_t id_;
  // See watch(). It shares the cache line of the word, and only the holder clears it.
  std::atomic<std::atomic<uint64_t>*> version_{nullptr};
  MpscQueue queue_;   // ShardJobs: any loop pushes, the holder pops (I15)
  MpscQueue grants_;  // MultiShardJob::Links: pushed under the sequencer, popped by the holder
  Drain drain_;
  WorkFlag* work_flag_ = nullptr;  // only the holder uses it
  [[no_unique_address]] Holder holder_;
};

// Queues the job at all its shards. The caller may hold shards, also some of the job's own. The job
// never runs before the caller has unlocked those, and never inside submit().
void submit(MultiShardJob* job, Mailbox& me);

}  // namespace cobnut
