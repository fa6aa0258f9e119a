// What a search for vectors asks, and what it gets. Plain data.
//
// The index keeps only codes of the vectors. So it answers with candidates: all documents that may
// be in the result. The caller reads their keys, and computes exact_distance().
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"

namespace cobnut::search {

struct VectorSearch {
  // For HNSW. kScan is HYBRID_POLICY ADHOC_BF, and kWalk is BATCHES.
  enum class Plan : uint8_t { kCheapest, kScan, kWalk };

  Bytes vector;                   // REQUIRES: is_valid_vector()
  size_t count = 0;               // the K of KNN; a range ignores it
  std::optional<double> radius;   // makes it a range
  uint32_t ef = 0;                // 0: the field's EF_RUNTIME
  std::optional<double> epsilon;  // instead of the field's
  Plan plan = Plan::kCheapest;
};

// The documents that a search may return.
struct VectorFilter {
  // Always needed: the store also has documents that are newer than the caller's snapshot, and ones
  // that are dead in it. It is asked only about documents that would enter the result.
  std::function<bool(uint64_t serial)> admits;

  // Only for a query with conditions: the number of its matches, and a function that lists their
  // serials in rising order. Only a scan calls it. Serials without a vector do no harm.
  size_t match_count = 0;
  std::function<std::vector<uint64_t>()> list_matches;
};

// The exact distance lies from `lower` to `upper`. A search returns candidates by rising `lower`.
// So a KNN query may stop reading keys when `lower` exceeds its Kth exact distance.
struct VectorCandidate {
  uint64_t serial;
  float lower, upper;
};

}  // namespace cobnut::search
