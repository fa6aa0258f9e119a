// Allocates the hash table segments of one shard. The segments of each size class are packed into
// 64 KiB spans without gaps. When one is freed, the last segment of its class moves into the hole,
// and the owner of the moved segment is notified. This matters because all segments of a table grow
// at about the same time. The memory of the outgrown segments would otherwise stay unused, and a
// key would cost 11 to 15 bytes instead of 7.4 to 9.2.
//
// With many shards, the unused ends of their spans would add up. In that case the first segments of
// each class are allocated one by one, as sheets (memory/sheets.h).
//
// Owner: the thread that holds the shard.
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

  // Returns the size class of a table's first segment. A tiny segment saves 2 KiB, which matters
  // with very many shards.
  SegmentClass first_class() const {
    return pages_.shards() > 256 ? SegmentClass::kTiny : SegmentClass::kSmall;
  }
  // Returns an empty segment without an owner, or nullptr if memory runs out. The new segment is
  // the last of its class.
  Segment* allocate(SegmentClass segment_class);
  // Frees a segment, and moves the last segment of its class into the hole.
  // REQUIRES: no table refers to `segment` any more, and that last segment is published or is
  // `segment` itself. To free two segments of one class, free the one with the higher index first.
  void release(Segment* segment);

  // count() and at() serve to iterate over all segments. The segments are in no particular order,
  // and release() moves them.
  uint32_t count(SegmentClass segment_class) const {
    return counts_[static_cast<uint32_t>(segment_class)];
  }
  Segment* at(SegmentClass segment_class, uint32_t index) const;  // REQUIRES: index < count()
  uint64_t lines() const;  // total number of lines in all segments, without their headers

  size_t used_bytes() const { return used_bytes_; }  // size of the segments in use
  size_t committed_bytes() const;  // size of all sheets and spans that are allocated

 private:
  // Returns how many segments fit into the memory that the class already has.
  size_t capacity(SegmentClass segment_class) const;

  size_t used_bytes_ = 0;
  uint32_t counts_[kSegmentClasses] = {};
  const uint32_t sheets_max_;  // how many segments of each class are allocated as sheets
  // The memory of each class: first its sheets, then its spans.
  std::vector<char*> pieces_[kSegmentClasses];
  PagePool& pages_;
};

}  // namespace cobnut
