#include "keyspace/defrag/value_defrag.h"

#include "base/prefetch.h"

namespace cobnut {

bool ValueDefrag::due(const DefragLimits& limits) {
  if (!limits.on || limits.heap_gaps == 0 || entries_.long_value_bytes() <= limits.ignore_bytes) {
    underway_ = false;
    return false;
  }
  if (underway_) return true;
  if (!backoff_.is_ended_by(limits.heap_gaps)) return false;
  underway_ = true;
  looked_at_ = moved_ = 0;
  class_ = segment_ = line_ = 0;
  return true;
}

void ValueDefrag::step(const DefragLimits& limits) {
  const auto segment_class = static_cast<SegmentClass>(class_);
  if (segment_ < segments_.count(segment_class)) {
    Segment* const segment = segments_.at(segment_class, segment_);
    look_at(segment->lines()[line_]);
    if (++line_ < segment->line_count()) return;
    line_ = 0;
    segment_++;
    return;
  }
  segment_ = line_ = 0;
  if (++class_ < kSegmentClasses) return;
  underway_ = false;
  backoff_.set(moved_ > looked_at_ / 16 ? 0 : limits.heap_gaps);
}

void ValueDefrag::look_at(const Line& line) {
  for_bits(line.present(), [&](uint32_t i) { prefetch(entries_.at(line.handles[i])); });
  for_bits(line.present(), [&](uint32_t i) {
    if (!entries_.has_long_value(line.handles[i])) return;
    const bool moved = entries_.move_long_value(line.handles[i]);
    looked_at_++;
    moved_ += moved;
    (moved ? counts_.moved : counts_.stayed).add(1);
  });
}

}  // namespace cobnut
