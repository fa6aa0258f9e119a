// Whether the options of the tier fit each other, and the other options. Pure, any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

struct TierProblem {
  Bytes option;
  std::string why;
};

std::optional<TierProblem> tier_problem(const Options& options);

// What is allowed, but may not do what the operator expects. Each is a sentence for the log.
std::vector<std::string> tier_warnings(const Options& options);

}  // namespace cobnut
