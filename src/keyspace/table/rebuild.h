// Grows, splits and merges the segments of a hash table. A Rebuild gathers the keys of one or two
// neighbouring segments, fills new segments with them, and replaces the old ones in publish(). It
// can fail before that, because memory runs out or because no split can separate the keys. The
// table is then unchanged.
//
// Cost: a split takes about 20 us for 900 keys. Most of that is the cache misses of reading each
// key to hash it again, although several misses overlap. Growth from 64 to 93 lines reads only one
// key in five, plus the keys that can expire.
#pragma once

#include <vector>

#include "keyspace/table/table.h"

namespace cobnut {

class Rebuild {
 public:
  explicit Rebuild(Table& table) : table_(table) {}
  ~Rebuild();
  Rebuild(const Rebuild&) = delete;
  Rebuild& operator=(const Rebuild&) = delete;

  // Collects the keys of a segment that is to be replaced. Call it for at most two segments, the
  // one with the lower positions first.
  void gather(SegmentRef old);
  // Like gather(), but for a following fill_one() with this depth and class. It is faster, because
  // it can place most keys by their home lines and tags, without reading their entries.
  void gather_for(SegmentRef old, uint32_t depth, SegmentClass segment_class);
  void add(Position position, Handle handle, uint8_t eviction);

  // Builds new segments for the gathered keys, which all lie in [base, base + 2^(64 - depth)).
  bool fill(Position base, uint32_t depth, SegmentClass smallest);
  bool split(Position base, uint32_t depth);
  // Like fill(), but builds exactly one segment of this class. Returns false if that fails.
  bool fill_one(Position base, uint32_t depth, SegmentClass segment_class);
  // Replaces the old segments by the new ones. Returns false, and changes nothing, if memory runs
  // out.
  bool publish();

 private:
  struct Item {
    // The key's position. After gather_for(), only the bits that choose its line and tag may be
    // known.
    Position position;
    Handle handle;
    WheelTick tick;  // the tick at which the key expires, or 0 if it never does
    uint8_t eviction;
  };
  struct Leaf {
    Position base;
    uint32_t depth;
    Segment* segment;  // nullptr if the range has no keys
  };

  void take_old(SegmentRef old);
  void look_at_keys(size_t first, const Segment* segment, bool one_slot);
  WheelTick tick_of(Handle handle, uint8_t eviction) const;
  bool fill(Position base, uint32_t depth, SegmentClass smallest, Item* begin, Item* end);
  bool split(Position base, uint32_t depth, Item* begin, Item* end);
  enum class Fit { kYes, kTooFull, kNoMemory };
  Fit fit(Position base, uint32_t depth, SegmentClass segment_class, Item* begin, Item* end);
  bool arm_cells(Segment* segment, const Item* begin, const Item* end);
  void inherit_armed(Segment* segment);
  WheelTick old_tick(Position cell_start) const;
  void release_olds();

  Table& table_;
  SegmentRef olds_[2];
  int old_count_ = 0;
  std::vector<Item> items_;
  std::vector<Leaf> leaves_;
};

}  // namespace cobnut
