// What the clients have experienced in the last seconds: their errors, and their requests that
// wait. It reads only counters, which CONFIG RESETSTAT leaves alone.
// Owner: the thread of the HTTP port.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/error_kind.h"
#include "metrics/counters.h"
#include "metrics/wait_kind.h"

namespace cobnut::http {

struct ClientImpact {
  float seconds = 1;                           // that `errors` covers
  std::array<uint64_t, kErrorKinds> errors{};  // error replies
  WaitCounts waiting{};                        // requests that have waited for kLongWaitMs or more
};

class ClientWatch {
 public:
  // An error stays for so many looks, so that a page that polls once a second cannot miss it.
  static constexpr size_t kRecentLooks = 3;

  // About once a second, with the monotonic time.
  void look(std::span<const LoopCounters> loops, int64_t now_ms);

  const ClientImpact& latest() const { return looks_.front(); }
  ClientImpact recent() const;  // the errors of kRecentLooks, and the requests that wait now

 private:
  std::array<ClientImpact, kRecentLooks> looks_;  // the newest comes first
  std::array<uint64_t, kErrorKinds> errors_seen_{};
  int64_t looked_ms_ = 0;  // 0: never
};

}  // namespace cobnut::http
