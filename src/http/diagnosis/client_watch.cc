#include "http/diagnosis/client_watch.h"

#include <algorithm>
#include <utility>

namespace cobnut::http {

void ClientWatch::look(std::span<const LoopCounters> loops, int64_t now_ms) {
  ClientImpact now;
  if (const int64_t before_ms = std::exchange(looked_ms_, now_ms); before_ms != 0)
    now.seconds = static_cast<float>(std::max<int64_t>(now_ms - before_ms, 1)) / 1000;
  for (const LoopCounters& loop : loops) {
    for (size_t i = 0; i < kErrorKinds; i++) now.errors[i] += loop.errors_by_kind[i].get();
    for (size_t i = 0; i < kWaitKinds; i++) now.waiting[i] += loop.long_waits[i].get();
    const auto due_ms = static_cast<int64_t>(loop.tick_due_ms.get());
    if (due_ms != 0 && now_ms - due_ms >= kLongWaitMs)
      now.waiting[static_cast<size_t>(WaitKind::kThread)]++;
  }
  const auto before = std::exchange(errors_seen_, now.errors);
  for (size_t i = 0; i < kErrorKinds; i++) now.errors[i] -= before[i];
  std::copy_backward(looks_.begin(), looks_.end() - 1, looks_.end());
  looks_.front() = now;
}

ClientImpact ClientWatch::recent() const {
  ClientImpact sum{.seconds = 0, .waiting = latest().waiting};
  for (const ClientImpact& each : looks_) {
    sum.seconds += each.seconds;
    for (size_t i = 0; i < kErrorKinds; i++) sum.errors[i] += each.errors[i];
  }
  return sum;
}

}  // namespace cobnut::http
