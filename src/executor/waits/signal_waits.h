// The requests of one loop that wait for a signal (shard/signal.h), each with its own deadline.
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "shard/signal.h"

namespace cobnut {

class SignalWaits {
 public:
  explicit SignalWaits(Mailbox& mailbox) : mailbox_(mailbox) {}

  // Calls goes_on() once, when the signal fires or at the monotonic time `until_ms`.
  void add(Signal& signal, int64_t until_ms, std::function<void()> goes_on);

  int64_t next_wake_ms() const { return waiters_.empty() ? INT64_MAX : waiters_.begin()->first; }
  // Wakes the waiters whose deadline has come, or all if `now_ms` is INT64_MAX. They may begin to
  // wait again.
  void wake_due(int64_t now_ms);

 private:
  Mailbox& mailbox_;
  std::multimap<int64_t, std::shared_ptr<SignalWaiter>> waiters_;  // keyed by deadline
};

}  // namespace cobnut
