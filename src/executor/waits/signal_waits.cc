#include "executor/waits/signal_waits.h"

#include <utility>
#include <vector>

namespace cobnut {

void SignalWaits::add(Signal& signal, int64_t until_ms, std::function<void()> goes_on) {
  const auto waiter = std::make_shared<SignalWaiter>(SignalWaiter{mailbox_, {}});
  const auto place = waiters_.emplace(until_ms, waiter);
  waiter->goes_on = [this, place, goes_on = std::move(goes_on)] {
    waiters_.erase(place);
    goes_on();
  };
  signal.add(waiter);
}

void SignalWaits::wake_due(int64_t now_ms) {
  std::vector<std::function<void()>> due;
  for (auto at = waiters_.begin(); at != waiters_.end() && at->first <= now_ms; ++at)
    due.push_back(std::exchange(at->second->goes_on, {}));
  for (const std::function<void()>& goes_on : due) goes_on();
}

}  // namespace cobnut
