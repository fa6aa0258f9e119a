// Lets a script wait for a busy shard while it holds other shards. It queues a placeholder job at
// that shard, which guarantees that the script gets its turn (I4, I5). The job never runs. When it
// is granted the shard, the script takes the lock over.
//
//   LateLock* const entry = LateLock::ask(lock, me);
//   while (!entry->take()) { ... }   // the loop must keep serving its run queue meanwhile
//
// REQUIRES: the waiting thread has the script lock (sequencer.h), or holds no shard.
// Owner: the waiting thread. If that is not an event loop, a loop calls ask() on its behalf.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/assert.h"
#include "base/interleave.h"
#include "shard/shard_lock.h"

namespace cobnut {

class LateLock final : private MultiShardJob {
 public:
  static LateLock* ask(ShardLock& lock, Mailbox& me) {
    auto* const entry = new LateLock;
    entry->locks = {&lock};
    submit(entry, me);
    return entry;
  }

  // Returns true if the shard has been granted. The caller then holds it as after try_lock(), and
  // this object is deleted.
  bool take() {
    if (state_.load() != State::kGranted) return false;
    locks[0]->on_locked();
    ASSERT(locks[0]->grants_.pop() == links_.data());
    delete this;
    return true;
  }
  // Cancels the wait. If it returns true, the caller must not use this object again, which will
  // unlock the shard and delete itself. If it returns false, the shard is already granted and
  // take() succeeds.
  bool give_up() { return ends_waiting(State::kGivenUp); }

 private:
  enum class State : uint8_t { kWaiting, kGranted, kGivenUp };

  bool ends_waiting(State end) {
    State waiting = State::kWaiting;
    interleave();
    return state_.compare_exchange_strong(waiting, end);
  }
  bool hands_over() override { return ends_waiting(State::kGranted); }
  void execute(Mailbox&) override {}
  void finished(Mailbox&) override { delete this; }

  std::atomic<State> state_{State::kWaiting};
};

}  // namespace cobnut
