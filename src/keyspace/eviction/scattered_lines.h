// Visits the hash table lines of a shard in a scattered order, so that eviction can take a fair
// sample of the keys. Neighbouring lines would be a biased sample, because keys with the same hash
// tag are stored together.
#pragma once

#include <cstdint>
#include <numeric>

#include "base/random.h"
#include "keyspace/table/segment_store.h"

namespace cobnut {

// Calls visit(index) at most once for each index below `count`, until it returns false. The stride
// is `count` divided by the golden ratio, which spreads any number of visits evenly.
template <typename Visit>
void for_scattered(uint64_t count, Visit visit) {
  if (count == 0) return;
  uint64_t step = count * 618 / 1000;
  while (std::gcd(step, count) != 1) step++;
  for (uint64_t left = count, at = fast_random() % count; left > 0; left--) {
    at = (at + step) % count;
    if (!visit(at)) return;
  }
}

// Calls visit(Segment&, Line&) at most once for each line, until it returns false.
template <typename Visit>
void for_scattered_lines(SegmentStore& segments, Visit visit) {
  for_scattered(segments.lines(), [&](uint64_t index) {
    uint32_t c = 0;
    const auto lines_of_class = [&] {
      return uint64_t{kSegmentLines[c] - 1} * segments.count(static_cast<SegmentClass>(c));
    };
    for (; index >= lines_of_class(); c++) index -= lines_of_class();
    const uint64_t each = kSegmentLines[c] - 1;
    Segment& segment =
        *segments.at(static_cast<SegmentClass>(c), static_cast<uint32_t>(index / each));
    return visit(segment, segment.lines()[index % each]);
  });
}

// Calls visit(Segment&) at most once for each segment, until it returns false.
template <typename Visit>
void for_scattered_segments(SegmentStore& segments, Visit visit) {
  const auto count = [&](uint32_t c) { return segments.count(static_cast<SegmentClass>(c)); };
  uint64_t all = 0;
  for (uint32_t c = 0; c < kSegmentClasses; c++) all += count(c);
  for_scattered(all, [&](uint64_t index) {
    uint32_t c = 0;
    for (; index >= count(c); c++) index -= count(c);
    return visit(*segments.at(static_cast<SegmentClass>(c), static_cast<uint32_t>(index)));
  });
}

}  // namespace cobnut
