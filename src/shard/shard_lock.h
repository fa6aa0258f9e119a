// The lock of one shard, and the jobs that wait for one or several shards.
//
// An event loop that needs a free shard locks it, and runs its command on its own thread. If the
// shard is held, the command goes into the shard's queue, and the holder runs the queue before it
// unlocks (as in flat combining). So no loop depends on another one being scheduled. In a prototype
// with two threads, sending each command to a thread that owns the shard was half as fast for
// single commands, and far slower when a thread was not scheduled.
//
// The state of a shard is one word:
//
//   HELD     a thread holds the shard exclusively, or will once its readers have left
//   QUEUE    single-shard commands wait in the shard's queue
//   GRANTS   multi-shard commands wait in the shard's grant queue
//   DRAIN    some loop has scheduled a Drain, which will run the queues of this shard
//   writers  number of threads that wait for the readers to leave
//   readers  number of threads that share the shard, and change nothing in it
//
// A waiting writer keeps new readers out, and so does queued work. If work is queued, the last
// reader becomes the holder and runs it.
//
// A thread unlocks by a compare-and-swap of this word, which fails if work has arrived meanwhile.
// So no work is missed between the last check and the unlock.
//
// A thread that needs several shards locks one after another. It may wait briefly for a busy one
// (ordered_lock.h). If that shard stays busy, the thread unlocks those that it has, and submit()
// puts the job into the grant queues of all its shards (sequencer.h). Each shard is granted to the
// job at the head of its queue. The loop that grants the last shard of a job runs the job from its
// own run queue.
//
// QUEUE and GRANTS are hints: they may be set for a moment while the queue is empty. A queue may
// also have work before its bit is set. The thread that queued the work then sets the bit, and runs
// the queue itself if nobody holds the shard (I5).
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

// The mode in which a thread holds a shard. Each mode allows all that the previous one does.
enum class LockMode : uint8_t { kNone, kShared, kExclusive };

// A command that waits for one busy shard. The thread that holds the shard calls run_locked() once,
// before it unlocks. run_locked() posts the reply to the loop that the command came from (I16).
// After push() only run_locked() may touch the job.
class ShardJob : public Message {
 public:
  virtual void run_locked(ShardLock& lock, Mailbox& me) = 0;
  // A subclass overrides this if it posts itself as a message after it has run.
  void deliver() override { ASSERT(false); }
};

// A command that needs several shards, one of which was busy. execute() is called once, while
// all of them are held, from the run queue of the loop that granted the last one. It posts the
// reply itself (I16), and the shards are unlocked afterwards. The job may run before submit() has
// returned. It must stay alive until finished() is called.
class MultiShardJob : public Message, public Runnable {
 public:
  virtual void execute(Mailbox& me) = 0;
  // Called when all shards are unlocked and nothing refers to the job any more. The job may delete
  // itself here, or be submitted again.
  virtual void finished(Mailbox& me) = 0;
  // A subclass overrides this if it is posted to a loop before it is submitted.
  void deliver() override { ASSERT(false); }

  // The locks of the job's shards, in ascending order and without duplicates. Set it before
  // submit(). No lock may be added afterwards (I3).
  std::vector<ShardLock*> locks;
  // The loop on which execute() must run, or null for the loop that grants the last shard. Set it
  // before submit(). The shards stay held while the job is posted to that loop.
  Mailbox* runs_on = nullptr;
  // Whether the job's loop has taken the script lock for it (sequencer.h). Set it before submit().
  bool has_script_lock = false;

  // execute() sets this to be called again in a later iteration of the loop. The shards stay
  // locked, but the thread does not count as holding them, so it may serve other clients.
  // REQUIRES: `runs_on` is set.
  bool yields = false;
  // execute() sets this together with `yields`, to be called again only after resume().
  bool awaits_resume = false;
  // Continues a job that yielded with `awaits_resume`. Call it once for each such yield, from any
  // thread.
  void resume() { runs_on->post(&resume_message_); }

  // Implements Runnable. It is inline so that the class has no key function. Otherwise the vtable
  // would be emitted in the library, which is built without the RTTI that the tests need.
  void run(Mailbox& me) final { run_granted(me); }

 private:
  friend class LateLock;
  friend class Sequencer;
  friend class ShardLock;
  // Called on any thread after the last shard is granted. Returns true if another thread takes the
  // shards over, in which case the job does not run.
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
  void granted(Mailbox& me);  // called on the loop `me` when it has granted the job's last shard
  // Calls execute(), leaves each grant queue, unlocks each shard, and calls finished().
  void run_granted(Mailbox& me);

  std::vector<Link> links_;           // the job's node in the grant queue of each lock
  std::atomic<uint32_t> pending_{0};  // number of shards not yet granted
  ResumeMessage resume_message_{*this};
};

class ShardLock {
 public:
  explicit ShardLock(uint32_t id) : id_(id), drain_(*this) {}

  uint32_t id() const { return id_; }
  // Returns whether any thread holds the shard exclusively.
  bool held() const { return (word() & kHeld) != 0; }
  bool has_readers() const { return word_.load() >= kReader; }
  // Returns the opposite of held(). If it returns true, the caller sees all writes of earlier
  // holders.
  bool is_unlocked() const { return (word_.load() & kHeld) == 0; }
  bool has_queued_work() const { return (word() & (kQueue | kGrants)) != 0; }
  // Returns whether try_lock(mode) would succeed. It only reads, so the holder keeps the cache
  // line.
  bool admits(LockMode mode) const { return (word() & keeps_out(mode)) == 0; }
  // Returns whether the calling thread holds the shard, for assertions (I1). Release builds do not
  // track the holder, so there it equals held().
  bool held_by_this_thread() const { return held() && holder_.is_this_thread(); }
  // Returns the raw lock word, for debug output.
  uint32_t word() const { return word_.load(std::memory_order_relaxed); }

  // Tries to lock exclusively. Fails if the shard has a holder or readers, and also if a
  // multi-shard job (I4) or a command is queued for it.
  bool try_lock() {
    for (uint32_t word = 0; !word_.compare_exchange_weak(word, word | kHeld);) {
      if (word & keeps_out(LockMode::kExclusive)) return false;
    }
    on_locked();
    return true;
  }
  // Tries to lock as a reader. Fails if the shard is held exclusively, or if a writer or queued
  // work waits for it.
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
  // Upgrades the caller's shared lock to an exclusive one, if it is the only reader. Otherwise it
  // returns false, and the caller stays a reader.
  bool try_upgrade();

  // Like try_lock(), but also succeeds while there are readers. The caller must then wait until
  // has_readers() is false before it uses the shard.
  bool try_claim();

  // Makes the next thread that locks the shard exclusively increment `version` before it changes
  // anything. Returns false if the shard is held now. Any thread may call it. This function stores
  // the pointer and then reads the lock word, and a writer does the reverse, so at least one sees
  // the other.
  // REQUIRES: every call passes the same `version` (shard_sum.h).
  bool watch(std::atomic<uint64_t>& version) {
    if (version_.load() == nullptr) version_.store(&version);
    return (word_.load() & kHeld) == 0;
  }
  // Makes the next exclusive holder raise `flag`. The caller's own unlock raises it too, if it
  // finds queued work.
  // REQUIRES: the caller holds the shard, and has called watch().
  void report_next_holder(WorkFlag* flag) { work_flag_ = flag; }

  // Between mark_writer() and unmark_writer(), no new reader gets the lock.
  void mark_writer() { word_.fetch_add(kWriter); }
  void unmark_writer() { word_.fetch_sub(kWriter); }

  // Runs at most kDrainMax queued commands, and leaves the rest to this loop's run queue. Then
  // grants the shard to the first waiting multi-shard job, or releases it.
  // REQUIRES: the caller holds the shard.
  void unlock(Mailbox& me) {
    uint32_t word = kHeld;
    if (word_.compare_exchange_strong(word, 0)) {
      LockCount::decrement();
    } else {
      unlock_contended(me);
    }
  }

  // Releases a shared lock. The last reader runs any queued work, as unlock() does.
  void unlock_shared(Mailbox& me) {
    const uint32_t word = word_.fetch_sub(kReader);
    DEBUG_ASSERT(word >= kReader);
    if ((word & (kQueue | kGrants)) && take()) unlock_contended(me);
    LockCount::decrement();
  }
  void unlock(LockMode mode, Mailbox& me) {
    mode == LockMode::kExclusive ? unlock(me) : unlock_shared(me);
  }

  // Queues a job for a shard that could not be locked. If the shard has become free meanwhile, the
  // job runs at once, or from the run queue if the caller holds another shard.
  void push(ShardJob* job, Mailbox& me);
  // Like push(), but queues a function. A function that touches keys must use post_with_shard()
  // instead (I19).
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

  // Unlocks without running queued work, for a thread that is not an event loop. If work is queued,
  // it posts a message that makes the loop `helper` run it.
  void unlock_to(Mailbox& helper);

  // Maximum number of jobs that one unlock() runs. At 1 us each, a loop spends at most about 64 us
  // on the commands of other loops.
  static constexpr int kDrainMax = kStressBuild ? 4 : 64;

  // The bits of word().
  static constexpr uint32_t kHeld = 1;
  static constexpr uint32_t kGrants = 2;
  static constexpr uint32_t kQueue = 4;
  static constexpr uint32_t kDrain = 8;
  // Unit of the count of waiting writers, at most 16,383.
  static constexpr uint32_t kWriter = 1 << 4;
  static constexpr uint32_t kReader = 1 << 18;  // unit of the count of readers, at most 16,383

 private:
  static constexpr uint32_t kReaders = ~(kReader - 1);
  static constexpr uint32_t kWriters = kReader - kWriter;
  // If any of these bits is set, some thread will check the queues when it unlocks.
  static constexpr uint32_t kTaken = kHeld | kReaders;
  static constexpr uint32_t keeps_out(LockMode mode) {
    return kHeld | kQueue | kGrants | (mode == LockMode::kExclusive ? kReaders : kWriters);
  }

  // Records which thread locked the shard last. The struct is empty except in debug and sanitizer
  // builds.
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

  // A task that makes a loop run this shard's queue later. It waits in the loop's run queue, or in
  // its inbox after unlock_to(). Only the thread that sets kDrain may schedule it, so it is never
  // scheduled twice.
  class Drain final : public Message, public Runnable {
   public:
    explicit Drain(ShardLock& lock) : lock_(lock) {}
    void deliver() override { loop->enqueue(this); }
    void discard() override {}
    void run(Mailbox& me) override { lock_.drain_later(me); }
    Mailbox* loop = nullptr;  // the loop to which this message is posted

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
  // The counter given to watch(), or null. It shares a cache line with the lock word, and only the
  // shard's holder clears it.
  std::atomic<std::atomic<uint64_t>*> version_{nullptr};
  MpscQueue queue_;  // Waiting ShardJobs. Any loop pushes, and only the holder pops (I15).
  // Links of the waiting MultiShardJobs. They are pushed under the sequencer's mutex, and popped by
  // the holder.
  MpscQueue grants_;
  Drain drain_;
  // The flag given to report_next_holder(). Only the holder uses it.
  WorkFlag* work_flag_ = nullptr;
  [[no_unique_address]] Holder holder_;
};

// Queues the job at all its shards. The caller may hold shards, including some of the job's. The
// job never runs before the caller has unlocked those, and never inside submit().
void submit(MultiShardJob* job, Mailbox& me);

}  // namespace cobnut
