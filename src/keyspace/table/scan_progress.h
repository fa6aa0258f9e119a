// Which keys a walk by cursors has passed.
//
// A cursor alone does not tell. A segment of several slots may split while the walk pauses in it.
// The walk then goes through both halves, and through the second one from its beginning. A caller
// that wants each key once also asks has_passed() for every key that the walk meets.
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
    const auto before = part_of(at.slot);  // of a segment that has split since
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
  // From the end of the part before to this slot, all keys whose hash is below x.
  struct Part {
    uint32_t end;
    uint64_t x;
  };
  std::vector<Part>::const_iterator part_of(uint32_t slot) const {
    return std::ranges::find_if(parts_, [&](const Part& part) { return slot < part.end; });
  }

  std::vector<Part> parts_;  // in the order of slots; at most one for each split of a range
};

}  // namespace cobnut
