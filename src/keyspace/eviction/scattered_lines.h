// Visits the hash table lines of a shard in a scattered order, so that eviction can take a fair
// sample of the keys. Neighbouring lines would be a biased sample, because keys with the same hash
// tag are stored together.
#pragma once

#include <cstdint>
#include <numeric>

#include "base/random.h"
#include "keyspace/table/segment_store.h"

namespace cobnut {

// Calls visit(Segment&, Line&) at most once for each line, until it returns false. The stride is
// the number of lines divided by the golden ratio, which spreads any number of visits evenly.
template <typename Visit>
void for_scattered_lines(SegmentStore& segments, Visit visit) {
  const uint64_t lines = segments.lines();
  if (lines == 0) return;
  uint64_t step = lines * 618 / 1000;
  while (std::gcd(step, lines) != 1) step++;
  for (uint64_t left = lines, at = fast_random() % lines; left > 0; left--) {
    at = (at + step) % lines;
    uint64_t index = at;
    uint32_t c = 0;
    const auto lines_of_class = [&] {
      return uint64_t{kSegmentLines[c] - 1} * segments.count(static_cast<SegmentClass>(c));
    };
    for (; index >= lines_of_class(); c++) index -= lines_of_class();
    const uint64_t each = kSegmentLines[c] - 1;
    Segment& segment =
        *segments.at(static_cast<SegmentClass>(c), static_cast<uint32_t>(index / each));
    if (!visit(segment, segment.lines()[index % each])) return;
  }
}

}  // namespace cobnut
