// Chooses the segments to merge. Only neighbours merge, so documents stay in the order of serials.
//
// Segments form tiers, as in Lucene's LogMergePolicy. A tier reaches from the oldest remaining
// segment to the last one that has a quarter of the size of the largest. Eight of one tier merge.
// So there are O(log n) segments, and a document is copied O(log n) times.
#pragma once

#include <cstdint>
#include <span>

#include "search/index/contents.h"

namespace cobnut::search {

enum class Urgency : uint8_t {
  kNone,
  kDue,      // a tier has 8 segments, or a fifth of one segment is dead
  kOverdue,  // a tier has 16
};

// The cheapest merge of that urgency. Empty: there is none.
std::span<LiveSegment> choose_merge(std::span<LiveSegment> parts, Urgency urgency);
Urgency urgency_of(std::span<LiveSegment> parts);

// Each segment has a dictionary of its own, so a merge saves memory: at best all but the largest
// segment. Returns the first neighbours for which that exceeds `bytes`. They may be in a merge.
std::span<LiveSegment> choose_shrinking_merge(std::span<LiveSegment> parts, size_t bytes);

}  // namespace cobnut::search
