// Tells whether the keys of a master would fit into its maxmemory, which a move keeps.
#pragma once

#include <cstdint>
#include <span>

#include "cli/check/keys/census.h"
#include "cli/check/node.h"
#include "cli/check/report.h"

namespace cobnut::cli::check {

struct MasterData {
  const MasterSize& size;
  double bytes;                           // the memory here, without tables
  std::span<const int64_t> expiry_times;  // examples
};

// Keys that do not fit are an obstacle. They get only a note if the master is a full cache, and
// would lose few of them.
void compare_with_maxmemory(const Node& master, const MasterData& data, Section& section);

}  // namespace cobnut::cli::check
