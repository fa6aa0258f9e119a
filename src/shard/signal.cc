#include "shard/signal.h"

#include <utility>

namespace cobnut {
namespace {

void wake_waiter(const std::shared_ptr<SignalWaiter>& waiter) {
  waiter->loop.post_call([waiter] {
    if (const std::function<void()> goes_on = std::exchange(waiter->goes_on, {})) goes_on();
  });
}

}  // namespace

void Signal::fire() {
  MutexLock lock(mutex_);
  has_fired_.store(true);
  const std::vector<std::weak_ptr<SignalWaiter>> waiters = std::exchange(waiters_, {});
  lock.unlock();
  for (const std::weak_ptr<SignalWaiter>& each : waiters) {
    if (const std::shared_ptr<SignalWaiter> waiter = each.lock()) wake_waiter(waiter);
  }
}

void Signal::add(const std::shared_ptr<SignalWaiter>& waiter) {
  MutexLock lock(mutex_);
  if (has_fired_.load()) {
    lock.unlock();
    return wake_waiter(waiter);
  }
  // Drop destroyed waiters before the list grows, so that a signal that never fires stays small.
  if (waiters_.size() == waiters_.capacity()) {
    std::erase_if(waiters_, [](const std::weak_ptr<SignalWaiter>& each) { return each.expired(); });
    waiters_.reserve(2 * waiters_.size());
  }
  waiters_.push_back(waiter);
}

}  // namespace cobnut
