#include "memory/memory_limit.h"

#include <doctest/doctest.h>

namespace cobnut {

TEST_CASE("memory limit: 75 % fit into any limit, and 96 % into none") {
  for (uint64_t bytes = 1'000'003; bytes < uint64_t{1} << 44; bytes += bytes / 3) {
    for (const bool is_of_cgroup : {false, true}) {
      const MemoryLimit limit{bytes, is_of_cgroup};
      CHECK(!check_maxmemory(bytes / 100 * 75, limit));
      CHECK(check_maxmemory(bytes / 100 * 96, limit));
      CHECK(check_maxmemory(UINT64_MAX, limit));
      CHECK(check_maxmemory(0, limit).has_value() == is_of_cgroup);
      CHECK(!check_resident_memory(bytes / 100 * 94, limit));
      CHECK(check_resident_memory(bytes / 100 * 96, limit));
    }
  }
}

}  // namespace cobnut
