// What FT.PROFILE has measured on one node. Plain data, which the masters of a cluster send.
// Times are those of the monotonic clock, so they include what ran while the query had yielded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cobnut::search {

// One node of the query's tree, summed over all segments and rounds.
struct IteratorProfile {
  static constexpr size_t kTermsShownMax = 100;

  std::string type, condition;  // as in plan.h
  uint32_t children = 0;
  uint64_t lookup_us = 0;  // to find its terms, or the documents of its VECTOR_RANGE
  uint64_t time_us = 0;    // to walk and probe it, with its children
  uint64_t reads = 0, matches = 0;
  std::optional<uint64_t> estimate = {};    // For a leaf: its documents, dead ones included.
  std::optional<uint64_t> term_count = {};  // For a pattern: the terms that it matches.
  std::vector<std::string> terms = {};      // the first of these
};

struct StageProfile {
  std::string type;
  uint64_t time_us = 0;  // without that of other stages
  uint64_t rows = 0;     // what it has handed on
};

struct Profile {
  uint64_t total_us = 0, parsing_us = 0, waiting_us = 0, lookup_us = 0;
  uint64_t dialect = 0, documents = 0, segments = 0;
  std::vector<IteratorProfile> iterators = {};  // in preorder
  std::vector<StageProfile> stages = {};
};

// The part of one master in the profile of a cluster.
struct ShardProfile {
  std::string node_id;
  Profile profile = {};
};

}  // namespace cobnut::search
