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
  const char* doc;
};

inline constexpr IndexMetric kIndexMetrics[] = {
    {"documents", &SearchIndexStats::documents, "keys in the index"},
    {"bytes", &SearchIndexStats::bytes, "the index's part of used_memory, including its queue"},
    {"failures", &SearchIndexStats::failures,
     "writes that were not indexed because of a bad value; FT.INFO shows the last error"},
    {"queue_bytes", &SearchIndexStats::queue_bytes,
     "bytes of changes that wait to be indexed; if it stays high, raise search-threads"},
    {"tail_vectors", &SearchIndexStats::tail_vectors,
     "vectors that queries scan, because they are not in their HNSW graph yet"},
    {"backfilling", &SearchIndexStats::backfilling, "1 while the index reads the existing keys"},
};

}  // namespace cobnut
