// SourceMemory compares the keys that the census has seen with the used_memory of their master. A
// sample can miss a few huge keys, and then it explains too little of that memory.
#pragma once

#include <string>

#include "cli/check/keys/census.h"
#include "cli/check/node.h"
#include "cli/check/report.h"

namespace cobnut::cli::check {

class SourceMemory {
 public:
  explicit SourceMemory(const Node& master);

  void count(const DatabaseSize& database);  // Call it for all databases before any key.
  // Whether the key is so large that it must not stand for other keys.
  bool is_outlier(const SampledKey& key) const;
  void explain(const SampledKey& key) { explained_bytes_ += key.stands_for * key.bytes; }
  // Adds a finding if the keys explain much less or much more than the master uses.
  void compare(bool is_sampled, Section& section) const;

 private:
  const std::string address_;
  double data_bytes_ = 0;  // used_memory without the program and its buffers; 0: not known
  double explained_bytes_ = 0;
  double keys_ = 0;
};

std::string size_text(double bytes);  // as a table of the report shows it

}  // namespace cobnut::cli::check
