// The requests of one loop that wait for a signal (shard/signal.h), each until a time of its own.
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

  // Calls goes_on() once: when the signal fires, or at this monotonic time.
  void add(Signal& signal, int64_t until_ms, std::function<void()> goes_on);

  int64_t next_wake_ms() const { return waiters_.empty() ? INT64_MAX : waiters_.begin()->first; }
  // INT64_MAX wakes all. They may begin to wait again.
  void wake_due(int64_t now_ms);

 private:
  Mailbox& mailbox_;
  std::multimap<int64_t, std::shared_ptr<SignalWaiter>> waiters_;  // keyed by deadline
};

}  // namespace cobnut
