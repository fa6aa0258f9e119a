// Estimates the memory of a stream's consumer groups. XINFO tells how many consumers and pending
// entries there are. Some of them are stored in a trial, which tells what each one costs.
#pragma once

#include "cli/check/keys/key_node.h"
#include "cli/check/keys/key_sample.h"

namespace cobnut::cli::check {

struct GroupsEstimate {
  double bytes = 0;          // their memory in Cobnut
  double items = 0;          // groups, consumers and pending entries
  bool is_doubtful = false;  // A group has too many consumers to list them.
};

Result<GroupsEstimate> estimate_groups(KeyNode& master, const SampledKey& stream);

}  // namespace cobnut::cli::check
