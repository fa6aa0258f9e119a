// The background side of Table: segments that lost keys become smaller ones or merge with their
// buddies, and detached tables are freed, a segment a step, so that a caller can stop on its
// budget.
#include <algorithm>

#include "keyspace/table/rebuild.h"
#include "keyspace/table/table.h"

namespace cobnut {
namespace {

// Keys that a segment is rebuilt to hold: two thirds of its slots, so that it neither grows again
// at once nor is merged again at once.
constexpr uint32_t comfortable_keys(SegmentClass c) { return slots_of_class(c) * 2 / 3; }
constexpr size_t kErasedMin = 256;  // with fewer erased keys, a pass is not worth its cache misses
constexpr int kLeavesPerStep = 32;  // segments that one step examines if none needs work

}  // namespace

// Rebuilds the segment in the next smaller class, if its keys fit well.
bool Table::shrink_segment(Position base, SegmentRef ref) {
  if (ref.segment_class() <= smallest_class(ref.depth())) return false;
  const auto smaller = static_cast<SegmentClass>(static_cast<int>(ref.segment_class()) - 1);
  if (ref.segment()->keys > comfortable_keys(smaller)) return false;
  Rebuild rebuild(*this);
  rebuild.gather_for(ref, ref.depth(), smaller);
  return rebuild.fill_one(base, ref.depth(), smaller) && rebuild.publish();
}

// Merges two neighbouring segments of equal depth, if the result needs no more lines than they
// have. The left one starts at `base`.
bool Table::merge_buddies(Position base, SegmentRef left) {
  const uint32_t depth = left.depth();
  const SegmentRef right = leaf(base | Position{1} << (64 - depth));
  if (right.depth() != depth) return false;
  const uint32_t keys = (left ? left.segment()->keys : 0u) + (right ? right.segment()->keys : 0u);
  const SegmentClass c =
      keys <= comfortable_keys(SegmentClass::kSmall) ? SegmentClass::kSmall : SegmentClass::kBig;
  const bool one_is_enough = left && right ? true : (left ? left : right).segment_class() >= c;
  if (keys > comfortable_keys(c) || (keys > 0 && !one_is_enough)) return false;
  Rebuild rebuild(*this);
  rebuild.gather_for(left, depth - 1, c);
  rebuild.gather_for(right, depth - 1, c);
  const bool fits =
      keys == 0 ? rebuild.fill(base, depth - 1, c) : rebuild.fill_one(base, depth - 1, c);
  return fits && rebuild.publish();
}

bool Table::shrink_step() {
  const Position begin = Position{parts_.first_slot} << kHashBits;
  if (!walking_) {
    if (erased_ < std::max(kErasedMin, keys_ / 16)) return false;
    erased_ = 0;
    walking_ = true;
    walk_ = begin;
  }
  for (int i = 0; i < kLeavesPerStep; i++) {
    const SegmentRef ref = leaf(walk_);
    const uint32_t depth = ref.depth();
    const Position base = base_of(walk_, depth);
    const bool is_left = depth > top_depth() && (base >> (64 - depth) & 1) == 0;
    if (is_left && merge_buddies(base, ref)) {
      // The merged segment may be able to merge again, so go back to the start of its pair.
      walk_ = depth - 1 > top_depth() ? base_of(base, depth - 2) : base;
      return true;
    }
    if (ref && shrink_segment(base, ref)) return true;
    walk_ = leaf_end(walk_, depth);
    if (walk_ == 0 || !in_shard(walk_)) {
      walking_ = false;
      return false;
    }
  }
  return true;
}

bool Table::clear_step() {
  charge();
  if (root_[0].depth() == top_depth() && !root_[0].is_directory() && !root_[0]) return false;
  // From the front: the first leaf with keys is freed, runs of freed leaves are published as one.
  if (!walking_) {
    walking_ = true;
    walk_ = Position{parts_.first_slot} << kHashBits;
  }
  const SegmentRef ref = leaf(walk_);
  const uint32_t depth = ref.depth();
  if (ref) {
    Segment* segment = ref.segment();
    for (uint32_t l = 0; l < segment->line_count(); l++) {
      if (l + 1 < segment->line_count()) {
        const Line& next = segment->lines()[l + 1];
        for_bits(next.present(), [&](uint32_t i) { prefetch(parts_.entries.at(next.handles[i])); });
      }
      const Line& line = segment->lines()[l];
      for_bits(line.present(), [&](uint32_t i) {
        if (parts_.entries.at(line.handles[i])->has_expiry()) expiring_keys_--;
        parts_.entries.destroy(line.handles[i]);
      });
    }
    keys_ -= segment->keys;
    publish(base_of(walk_, depth), depth, SegmentRef::empty(depth));
    release_segment(segment);
  }
  walk_ = leaf_end(walk_, depth);
  if (walk_ != 0 && in_shard(walk_)) return true;
  ASSERT_EQ(keys_, size_t{0});
  publish(Position{parts_.first_slot} << kHashBits, top_depth(), SegmentRef::empty(top_depth()));
  std::fill(slot_keys_.begin(), slot_keys_.end(), 0);
  walking_ = false;
  return false;
}

}  // namespace cobnut
