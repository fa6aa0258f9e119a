// The memory for the segments of one shard. The segments of each class stand in spans of 64 KiB
// without a gap: when one is freed, the last of its class moves into its place, and its owner is
// told. All segments of a table grow at about the same time, so without this the places of the
// smaller ones would stay unused: 11 to 15 bytes a key instead of 7.4 to 9.2.
//
// With many shards the unused parts of their spans would add up. There each of the first segments
// of a class is a sheet (memory/sheets.h). Owner: the thread that holds the shard.
#pragma once

#include <vector>

#include "keyspace/table/segment.h"
#include "memory/pages.h"

namespace cobnut {

class SegmentStore {
 public:
  explicit SegmentStore(PagePool& pages);
  ~SegmentStore();
  SegmentStore(const SegmentStore&) = delete;
  SegmentStore& operator=(const SegmentStore&) = delete;

  // What a table begins with. A tiny segment saves 2 KiB, which counts with very many shards.
  SegmentClass first_class() const {
    return pages_.shards() > 256 ? SegmentClass::kTiny : SegmentClass::kSmall;
  }
  // Empty lines, no owner; the newest of its class until it is published. nullptr: no memory.
  Segment* allocate(SegmentClass segment_class);
  // Moves the last segment of the class into its place. REQUIRES: `segment` is in no root any more,
  // and the segment that is moved is published, or is `segment` itself. If two segments of one
  // class go, the one with the higher index must go first.
  void release(Segment* segment);

  // For a walk over all segments. They stand in no order, and move when one is released.
  uint32_t count(SegmentClass segment_class) const {
    return counts_[static_cast<uint32_t>(segment_class)];
  }
  Segment* at(SegmentClass segment_class, uint32_t index) const;  // REQUIRES: index < count()
  uint64_t lines() const;                                         // of all segments

  size_t used_bytes() const { return used_bytes_; }  // segments in use
  size_t committed_bytes() const;                    // sheets and spans held

 private:
  size_t capacity(SegmentClass segment_class) const;  // segments that its pieces have room for

  size_t used_bytes_ = 0;
  uint32_t counts_[kSegmentClasses] = {};
  const uint32_t sheets_max_;                   // of a class
  std::vector<char*> pieces_[kSegmentClasses];  // its sheets, and then its spans
  PagePool& pages_;
};

}  // namespace cobnut
