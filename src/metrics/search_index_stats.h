// What INFO, /metrics and the console tell of a search index.
#pragma once

#include <cstdint>
#include <string>

namespace cobnut {

struct IndexFacts {
  std::string name;
  uint64_t documents = 0;
  uint64_t bytes = 0;  // under maxmemory, the queue included
  uint64_t failures = 0;
  uint64_t queue_bytes = 0;
  uint64_t tail_vectors = 0;
  uint64_t backfilling = 0;  // 0 or 1
};

struct IndexFigure {
  const char* name;
  uint64_t IndexFacts::*field;
};

inline constexpr IndexFigure kIndexFigures[] = {
    {"documents", &IndexFacts::documents},       {"bytes", &IndexFacts::bytes},
    {"failures", &IndexFacts::failures},         {"queue_bytes", &IndexFacts::queue_bytes},
    {"tail_vectors", &IndexFacts::tail_vectors}, {"backfilling", &IndexFacts::backfilling},
};

}  // namespace cobnut
