// Estimates the memory that the keys of a census would take in Cobnut. For each prefix it measures
// the keys of the highest priority, and applies their ratio to the rest.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/check/keys/census.h"

namespace cobnut::cli::check {

struct PrefixEstimate {
  std::string label;  // "user:*", the name of a single key, or "(other keys)"
  double keys = 0;
  double bytes_there = 0;  // the sum of SampledKey::bytes
  // These two are empty if no value could be read.
  std::optional<double> bytes_here, bytes_compressed;
  bool is_gone = false;  // Its keys were gone before they were read, so `bytes_there` stands in.
};

struct MemoryEstimate {
  // The last one is the total. Only it includes the memory of an empty server.
  std::vector<PrefixEstimate> prefixes;
  std::vector<double> bytes_by_master;       // the memory here, without tables and unknown prefixes
  std::vector<int64_t> expiry_times;         // examples
  std::vector<std::string> doubtful_keys;    // See FetchedValue::is_doubtful.
  std::vector<std::string> unreadable_keys;  // Their values cannot be decoded.
};

Result<MemoryEstimate> estimate_memory(const Census& census, ValueReader& reader);

}  // namespace cobnut::cli::check
