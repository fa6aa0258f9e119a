#include "shard/shard_lock.h"

#include <utility>

#include "base/assert.h"
#include "base/interleave.h"
#include "base/work_flag.h"

namespace cobnut {
namespace {

// Returns the lock word after an unlock. If work is left, kDrain is set, so that some loop runs it.
// If that bit was clear before, the unlocking thread must give the Drain to a loop. Otherwise a
// loop already has it.
uint32_t released(uint32_t word, bool work_left) {
  word &= ~ShardLock::kHeld;
  return work_left ? word | ShardLock::kDrain : word;
}

}  // namespace

bool ShardLock::try_upgrade() {
  for (uint32_t word = kReader; !word_.compare_exchange_weak(word, (word - kReader) | kHeld);) {
    interleave();
    if ((word & kTaken) != kReader) return false;
  }
  became_holder();
  return true;
}

bool ShardLock::try_claim() {
  for (uint32_t word = 0; !word_.compare_exchange_weak(word, word | kHeld);) {
    interleave();
    if ((word & kHeld) || (word < kReader && (word & (kQueue | kGrants)))) return false;
  }
  on_locked();
  return true;
}

[[gnu::noinline]] void ShardLock::tell_watchers() {
  version_.exchange(nullptr)->fetch_add(1);
  raise_work_flag();
}

void ShardLock::raise_work_flag() {
  if (work_flag_ != nullptr) std::exchange(work_flag_, nullptr)->raise(WorkFlag::kRoutine);
}

// -- unlocking

void ShardLock::unlock_contended(Mailbox& me) {
  raise_work_flag();
  int budget = kDrainMax;
  for (;;) {
    const uint32_t word = word_.load();
    interleave();
    ASSERT(word & kHeld);
    // Single commands come first, since a chain of multi-shard jobs would keep them waiting for
    // ever. The reverse cannot happen, since only kDrainMax of them run here. If some are left,
    // they run when the multi-shard job unlocks.
    if ((word & kQueue) && budget > 0) {
      budget = drain(budget, me);
      continue;
    }
    if (word & kGrants) {
      if (grant(me)) return;
      continue;
    }
    const uint32_t next = released(word, word & kQueue);
    uint32_t expected = word;
    interleave();
    if (!word_.compare_exchange_strong(expected, next)) continue;
    interleave();
    if ((next & ~word) & kDrain) me.enqueue(&drain_);
    LockCount::decrement();
    return;
  }
}

// Runs up to `budget` jobs, and returns how much of the budget is left. Clears the bit before it
// reads the queue, so that a job that comes later sets it again and makes unlocking fail. Sets the
// bit itself if the budget ends before the queue.
int ShardLock::drain(int budget, Mailbox& me) {
  word_.fetch_and(~kQueue);
  for (;;) {
    interleave();
    MpscNode* node = queue_.try_pop();
    // Also when a producer has not finished its push: it will set the bit afterwards.
    if (node == nullptr) return budget - 1;
    static_cast<ShardJob*>(static_cast<Message*>(node))->run_locked(*this, me);
    if (--budget == 0) break;
  }
  if (queue_.try_peek() != nullptr) word_.fetch_or(kQueue);
  return 0;
}

// Grants the shard to the multi-shard job at the head of the grant queue, which then holds it.
// Returns false if the queue is empty, after correcting kGrants.
bool ShardLock::grant(Mailbox& me) {
  MpscNode* head = grants_.try_peek();
  if (head == nullptr) {
    interleave();
    word_.fetch_and(~kGrants);
    interleave();
    if (grants_.try_peek() != nullptr) word_.fetch_or(kGrants);
    return false;
  }
  MultiShardJob* job = static_cast<MultiShardJob::Link*>(head)->job;
  interleave();
  // From here on another loop may run and free the job, unless this was its last shard.
  if (job->pending_.fetch_sub(1) == 1) job->granted(me);
  LockCount::decrement();
  return true;
}

void ShardLock::unlock_to(Mailbox& helper) {
  uint32_t word = word_.load();
  uint32_t next;
  do {
    ASSERT(word & kHeld);
    interleave();
    next = released(word, word & (kQueue | kGrants));
  } while (!word_.compare_exchange_weak(word, next));
  LockCount::decrement();
  if (!((next & ~word) & kDrain)) return;
  interleave();
  drain_.loop = &helper;
  helper.post(&drain_);
}

// -- queueing work

void ShardLock::push(ShardJob* job, Mailbox& me) {
  interleave();
  queue_.push(job);  // from here on it may have run
  interleave();
  if (!(word_.fetch_or(kQueue) & kTaken)) attend(me);
}

void ShardLock::append(MultiShardJob::Link* link) {
  grants_.push(link);
  interleave();
  word_.fetch_or(kGrants);
}

// Makes sure that the work in the queues is done (I5): by this loop, unless a thread holds or
// shares the shard, or has a Drain of it.
void ShardLock::attend(Mailbox& me) {
  interleave();
  if (LockCount::of_this_thread() == 0) {
    if (take()) unlock_contended(me);
    return;
  }
  uint32_t word = word_.load();
  while (!(word & (kTaken | kDrain))) {
    if (word_.compare_exchange_weak(word, word | kDrain)) {
      me.enqueue(&drain_);
      return;
    }
  }
}

// Locks a shard that nobody holds or shares, even if work waits there. REQUIRES: the caller unlocks
// it at once, which does that work.
bool ShardLock::take() {
  uint32_t word = word_.load();
  while (!(word & kTaken)) {
    interleave();
    if (word_.compare_exchange_weak(word, word | kHeld)) {
      on_locked();
      return true;
    }
  }
  return false;
}

// Clears kDrain and locks the shard, in one step. If another thread holds the shard, its unlocking
// fails because the word has changed, and it does the work. So does the last reader.
void ShardLock::drain_later(Mailbox& me) {
  uint32_t word = word_.load();
  do {
    ASSERT(word & kDrain);
    interleave();
  } while (!word_.compare_exchange_weak(word, (word & ~kDrain) | (word & kTaken ? 0 : kHeld)));
  if (word & kTaken) return;
  on_locked();
  interleave();
  unlock(me);
}

// Removes the job that has run from the grant queue, and unlocks the shard.
void ShardLock::unlock_granted(MultiShardJob::Link* link, Mailbox& me) {
  interleave();
  // May wait for the thread that is submitting the next job, for two instructions.
  ASSERT(grants_.pop() == link);
  unlock_contended(me);  // kGrants is still set
}

}  // namespace cobnut
