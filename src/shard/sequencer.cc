// The sequencer: one leaf mutex under which a multi-shard job joins the grant queues of all its
// shards, so that any two of them stand in the same order in every queue that they share. Only
// multi-shard commands that found a busy shard come here; 30-50 ns per shard in the section.
#include <mutex>

#include "base/assert.h"
#include "base/spin.h"
#include "shard/shard_lock.h"

namespace cobnut {
namespace {

// Adaptive: the section is far shorter than a sleep, unless its owner was preempted.
class Sequencer {
 public:
  void lock() {
    for (int i = 0; i < kSpins; i++) {
      if (mutex_.try_lock()) return;
      spin_pause();
    }
    mutex_.lock();
  }
  void unlock() { mutex_.unlock(); }

 private:
  static constexpr int kSpins = 64;  // of ~20-40 ns with the failed attempt: one or two sections
  std::mutex mutex_;
};

constinit Sequencer sequencer;

}  // namespace

void submit(MultiShardJob* job, LoopPort& me) {
  // A copy, since the job may be granted, run and freed before this function ends.
  const std::vector<ShardLock*> locks = job->locks;
  ASSERT(!locks.empty());
  for (size_t i = 1; i < locks.size(); i++) {
    ASSERT_OP(locks[i - 1]->id(), <, locks[i]->id());
  }
  if (job->links_.size() < locks.size()) {
    std::vector<MultiShardJob::Link>(locks.size()).swap(job->links_);
  }
  MultiShardJob::Link* const links = job->links_.data();
  for (size_t i = 0; i < locks.size(); i++) links[i].job = job;
  job->pending_.store(static_cast<uint32_t>(locks.size()));

  {
    std::lock_guard<Sequencer> section(sequencer);
    for (size_t i = 0; i < locks.size(); i++) locks[i]->append(&links[i]);
  }
  for (ShardLock* lock : locks) lock->attend(me);
}

void MultiShardJob::granted(LoopPort& me) {
  if (runs_on == nullptr || runs_on == &me) {
    me.enqueue(this);
  } else {
    runs_on->post(&way_home_);
  }
}

void MultiShardJob::run_granted(LoopPort& me) {
  ASSERT_EQ(pending_.load(), 0u);
  for (ShardLock* lock : locks) lock->entered();
  rests = awaits_resume = false;
  execute(me);
  if (rests) {
    for (size_t i = 0; i < locks.size(); i++) HeldCount::left();
    // Not into the run queue, of which this turn may still take many pieces.
    if (!awaits_resume) resume();
    return;
  }
  for (size_t i = 0; i < locks.size(); i++) locks[i]->leave_granted(&links_[i], me);
  finished(me);
}

}  // namespace cobnut
