// A one-shot event for which requests on any loop can wait, such as the answer to a fetch or the
// end of a write-through. Each signal keeps its own waiters and wakes only those. So its cost does
// not depend on how many requests wait for other signals.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "shard/mailbox.h"

namespace cobnut {

struct SignalWaiter {
  Mailbox& loop;
  // The callback to run when the signal fires, or empty if the waiter has stopped waiting. Only
  // `loop` touches it.
  std::function<void()> goes_on;
};

// Any thread may fire a Signal, or add a waiter to it.
class Signal {
 public:
  // Once this returns true, the caller sees all that was written before fire().
  bool has_fired() const { return has_fired_.load(); }
  // Posts a call of goes_on() to the loop of each waiter.
  void fire();
  // Adds a waiter, and wakes it at once if the signal has already fired. The signal keeps only a
  // weak pointer, so a destroyed waiter is skipped.
  void add(const std::shared_ptr<SignalWaiter>& waiter);

 private:
  std::atomic<bool> has_fired_{false};
  Mutex mutex_;
  std::vector<std::weak_ptr<SignalWaiter>> waiters_ GUARDED_BY(mutex_);
};
using SignalPointer = std::shared_ptr<Signal>;

}  // namespace cobnut
