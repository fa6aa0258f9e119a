// What INFO, /metrics and the console tell of a search index.
#pragma once

#include <cstdint>
#include <string>

namespace cobnut {

struct SearchIndexStats {
  std::string name;
  uint64_t documents = 0;
  uint64_t bytes = 0;  // under maxmemory, the queue included
  uint64_t failures = 0;
  uint64_t queue_bytes = 0;
  uint64_t tail_vectors = 0;
  uint64_t backfilling = 0;  // 0 or 1
};

struct IndexMetric {
  const char* name;
  uint64_t SearchIndexStats::*field;
};

inline constexpr IndexMetric kIndexMetrics[] = {
    {"documents", &SearchIndexStats::documents},
    {"bytes", &SearchIndexStats::bytes},
    {"failures", &SearchIndexStats::failures},
    {"queue_bytes", &SearchIndexStats::queue_bytes},
    {"tail_vectors", &SearchIndexStats::tail_vectors},
    {"backfilling", &SearchIndexStats::backfilling},
};

}  // namespace cobnut
