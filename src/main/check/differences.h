// The differences of docs/reference/differences.md that the use of a command can meet. Pure.
#pragma once

#include <string>
#include <vector>

#include "main/check/statistics.h"

namespace cobnut::check {

// Returns one sentence for each difference that these commands meet.
std::vector<std::string> differences_met(const Statistics& statistics);

}  // namespace cobnut::check
