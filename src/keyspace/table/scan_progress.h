// Remembers which keys a walk with SCAN cursors has already passed.
//
// The cursor alone is not enough for that. A segment that covers several hash slots may split while
// the walk is paused in it. The walk then goes through both halves, and starts the second half from
// its beginning, so it meets some keys again. A caller that wants each key only once calls
// has_passed() for every key that the walk meets.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "keyspace/table/scan.h"

namespace cobnut {

class ScanProgress {
 public:
  void pause_at(uint64_t cursor) {
    const ScanPoint at = scan_point(cursor);
    const bool begun = at.width_log2 != ScanPoint::kUnknown;
    const uint32_t range_end = begun ? at.slot + (1u << at.width_log2) : at.slot;
    // Exists if the walk paused in a segment that has split since.
    const auto before = part_of(at.slot);
    const uint64_t x = std::max(at.x, before == parts_.end() ? 0 : before->x);
    const auto is_ahead = [&](const Part& part) { return part.end > range_end; };
    parts_.erase(parts_.begin(), std::ranges::find_if(parts_, is_ahead));
    if (begun) parts_.insert(parts_.begin(), {range_end, x});
    parts_.insert(parts_.begin(), {at.slot, UINT64_MAX});
  }

  bool has_passed(Position position) const {
    const auto part = part_of(slot_of(position));
    return part != parts_.end() && scan_x(position) < part->x;
  }

 private:
  // A range of hash slots, from the previous part's `end` up to this `end`. The walk has passed all
  // keys in it whose scan_x() is below `x`.
  struct Part {
    uint32_t end;
    uint64_t x;
  };
  std::vector<Part>::const_iterator part_of(uint32_t slot) const {
    return std::ranges::find_if(parts_, [&](const Part& part) { return slot < part.end; });
  }

  // Sorted by slot. Each split of a range adds at most one part.
  std::vector<Part> parts_;
};

}  // namespace cobnut
