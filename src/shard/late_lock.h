// How a script waits for a busy shard while it holds others: as a job of that one shard, so that
// its turn comes (I4, I5). The job does not run. The script takes the shard over from it.
//
//   LateLock* const entry = LateLock::ask(lock, me);
//   while (!entry->take()) { ... }   // the loop must get to its run queue meanwhile
//
// REQUIRES: the thread that waits has the script lock (sequencer.h), or holds no shard.
// Owner: that thread. If it is no loop, a loop calls ask() for it.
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

  // True: the caller holds the shard as after try_lock(), and the object is gone.
  bool take() {
    if (state_.load() != State::kGranted) return false;
    locks[0]->on_locked();
    ASSERT(locks[0]->grants_.pop() == links_.data());
    delete this;
    return true;
  }
  // True: the caller must forget the object, which will unlock the shard by itself. False: take()
  // succeeds now.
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
