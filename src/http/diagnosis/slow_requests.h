// The finding that requests were slow, with the largest part of their time. No state.
#pragma once

#include <optional>
#include <string>

#include "http/sample_history.h"
#include "metrics/wait_kind.h"

namespace cobnut::http {

struct SlowRequests {
  WaitKind largest_part;
  std::string finding;
};

// Nothing: no request of the last seconds took kSlowRequestMs or longer.
std::optional<SlowRequests> recent_slow_requests(const SampleHistory& history);

}  // namespace cobnut::http
