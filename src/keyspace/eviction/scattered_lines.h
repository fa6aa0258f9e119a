// Visits the lines of a shard in a scattered order, for a survey. Keys with one hash tag stand side
// by side, so neighbours are no sample.
#pragma once

#include <cstdint>
#include <numeric>

#include "base/random.h"
#include "keyspace/table/segment_store.h"

namespace cobnut {

// Calls visit(Segment&, Line&) at most once for each line, until it returns false. The step is the
// golden section of the lines, which spreads any number of visits evenly.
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
