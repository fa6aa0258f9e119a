#include "persist/aof/compactor/compaction_pace.h"

#include <doctest/doctest.h>

namespace cobnut::aof {
namespace {

TEST_CASE("compaction pace: the log stays within its bound while others write without pause") {
  constexpr uint64_t kAlive = 10'000;
  for (const uint64_t before : {0, 5'000, 20'000, 60'000}) {
    CAPTURE(before);
    CompactionSizes sizes{.before = before, .alive = kAlive};
    uint64_t in_a_row = 0, longest = 0;  // steps in which others had to wait
    while (sizes.copied < kAlive) {
      const bool late = is_late(sizes);
      (late ? sizes.copied : sizes.others)++;
      in_a_row = late ? in_a_row + 1 : 0;
      longest = std::max(longest, in_a_row);
    }
    const uint64_t most = std::max(4 * kAlive, before + 2 * kAlive);
    CHECK(before + sizes.copied + sizes.others <= most + 1);
    CHECK(longest <= 2);
  }
}

TEST_CASE("compaction pace: a compaction is not late while the log has nothing but new keys") {
  for (uint64_t written = 0; written < 100'000; written += 1000)
    CHECK_FALSE(is_late({.before = 1000, .alive = 1000 + written, .others = written}));
}

}  // namespace
}  // namespace cobnut::aof
