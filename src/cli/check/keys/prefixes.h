// Divides the keys of a sample by the prefixes that hold most of the memory. As with maps, a key
// belongs to the longest prefix that it matches. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/check/keys/key_sample.h"

namespace cobnut::cli::check {

using SampledKeys = std::vector<const SampledKey*>;

struct KeyGroup {
  std::string prefix;  // It is empty for the keys that belong to no other group.
  bool is_whole_name = false;
  SampledKeys keys;
};

constexpr size_t kKeyGroupsMax = 9;

// The largest group comes first, and that with the empty prefix comes last.
std::vector<KeyGroup> group_by_prefix(const KeySample& sample);

}  // namespace cobnut::cli::check
