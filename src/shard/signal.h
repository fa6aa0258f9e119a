// Something that happens once, and that requests on any loop wait for: the answer to a fetch, or
// the end of a write-through. A signal keeps its waiters and wakes only those. So its cost does not
// depend on how many requests wait for something else.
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
  std::function<void()> goes_on;  // only that loop touches it; empty: it waits no more
};

// Any thread.
class Signal {
 public:
  // What was written before fire() may be read once this is true.
  bool has_fired() const { return has_fired_.load(); }
  // Posts a call of goes_on() to the loop of each waiter.
  void fire();
  // If the signal has fired already, the waiter is woken at once. One that is destroyed is
  // forgotten.
  void add(const std::shared_ptr<SignalWaiter>& waiter);

 private:
  std::atomic<bool> has_fired_{false};
  Mutex mutex_;
  std::vector<std::weak_ptr<SignalWaiter>> waiters_ GUARDED_BY(mutex_);
};
using SignalPointer = std::shared_ptr<Signal>;

}  // namespace cobnut
