#include "shard/sequencer.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/assert.h"
#include "base/clock.h"
#include "base/spin.h"

namespace cobnut {

Sequencer& sequencer() {
  static Sequencer of_process;
  return of_process;
}

// Spins first, because the critical section is far shorter than a sleep unless its owner was
// preempted.
std::unique_lock<std::mutex> Sequencer::lock() {
  // One spin takes 20 to 40 ns, so this outlasts one or two critical sections.
  constexpr int kSpins = 64;
  for (int i = 0; i < kSpins; i++) {
    if (mutex_.try_lock()) return {mutex_, std::adopt_lock};
    spin_pause();
  }
  return std::unique_lock(mutex_);
}

// ---- jobs

void submit(MultiShardJob* job, Mailbox& me) { sequencer().submit(job, me); }

void Sequencer::submit(MultiShardJob* job, Mailbox& me) {
  // A copy, since the job may be granted, run and freed before this function ends.
  const std::vector<ShardLock*> locks = job->locks;
  ASSERT(!locks.empty());
  for (size_t i = 1; i < locks.size(); i++) {
    ASSERT_OP(locks[i - 1]->id(), <, locks[i]->id());
  }
  if (job->links_.size() < locks.size()) {
    std::vector<MultiShardJob::Link>(locks.size()).swap(job->links_);
  }
  for (size_t i = 0; i < locks.size(); i++) job->links_[i].job = job;
  job->pending_.store(static_cast<uint32_t>(locks.size()));
  {
    const auto section = lock();
    if (job->shares_script_lock() && (users_ == kScript || !waiters_.empty()))
      return jobs_.push_back(job);
    append(job);
  }
  for (ShardLock* shard : locks) shard->attend(me);
}

// The job cannot finish before it has its last shard, so it stays valid until the last append.
void Sequencer::append(MultiShardJob* job) {
  if (job->shares_script_lock()) users_++;
  for (size_t i = 0, count = job->locks.size(); i < count; i++)
    job->locks[i]->append(&job->links_[i]);
}

void Sequencer::end_sharing() {
  auto section = lock();
  ScriptLockWaiter* const next = --users_ == 0 ? pass_on() : nullptr;
  section.unlock();
  if (next != nullptr) next->on_script_lock_free();
}

// ---- scripts

bool Sequencer::try_lock_scripts(ScriptLockWaiter& waiter) {
  const auto section = lock();
  const auto place = std::ranges::find(waiters_, &waiter, &Waiting::waiter);
  if (!may_lock_scripts(waiter)) {
    if (place == waiters_.end()) waiters_.push_back({&waiter, monotonic_clock_us()});
    return false;
  }
  if (place != waiters_.end()) {
    if (place == waiters_.begin() && waiters_.size() > 1)
      waiters_[1].since_us = monotonic_clock_us();
    waiters_.erase(place);
  }
  users_.store(kScript, std::memory_order_relaxed);
  next_owner_.store(nullptr, std::memory_order_relaxed);
  return true;
}

void Sequencer::unlock_scripts(Mailbox& me, bool returns) {
  std::vector<ShardLock*> wanted;
  auto section = lock();
  ASSERT_EQ(users_.load(), kScript);
  turns_++;
  ScriptLockWaiter* next = jobs_.empty() ? pass_on() : nullptr;
  if (returns && next_owner_ == nullptr) next = nullptr;
  users_.store(0, std::memory_order_relaxed);
  for (MultiShardJob* job : jobs_) {
    wanted.insert(wanted.end(), job->locks.begin(), job->locks.end());
    append(job);
  }
  jobs_.clear();
  section.unlock();
  if (next != nullptr) next->on_script_lock_free();
  for (ShardLock* shard : wanted) shard->attend(me);
}

void Sequencer::wake_next() {
  auto section = lock();
  ScriptLockWaiter* const next = users_ == 0 ? pass_on() : nullptr;
  section.unlock();
  if (next != nullptr) next->on_script_lock_free();
}

// Returns the loop to notify that the script lock is free, or null if none waits. It reserves the
// lock for that loop if the loop has been first in the list for kFairAfterUs.
ScriptLockWaiter* Sequencer::pass_on() {
  if (waiters_.empty()) return nullptr;
  const Waiting& longest = waiters_.front();
  if (monotonic_clock_us() - longest.since_us >= kFairAfterUs) next_owner_ = longest.waiter;
  return longest.waiter;
}

void Sequencer::await_running_scripts() {
  auto section = lock();
  for (const uint64_t turn = turns_; users_ == kScript && turns_ == turn; section.lock()) {
    section.unlock();
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
}

// ---- a job that has all its shards

void MultiShardJob::granted(Mailbox& me) {
  if (shares_script_lock()) sequencer().end_sharing();
  if (hands_over()) return;
  if (runs_on == nullptr || runs_on == &me) {
    me.enqueue(this);
  } else {
    runs_on->post(&resume_message_);
  }
}

void MultiShardJob::run_granted(Mailbox& me) {
  ASSERT_EQ(pending_.load(), 0u);
  for (ShardLock* lock : locks) lock->on_locked();
  yields = awaits_resume = false;
  execute(me);
  if (yields) {
    for (size_t i = 0; i < locks.size(); i++) LockCount::decrement();
    // Resume through the inbox. In the run queue, the job could run again many times before the
    // loop polls its sockets.
    if (!awaits_resume) resume();
    return;
  }
  for (size_t i = 0; i < locks.size(); i++) locks[i]->unlock_granted(&links_[i], me);
  finished(me);
}

}  // namespace cobnut
