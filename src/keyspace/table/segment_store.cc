#include "keyspace/table/segment_store.h"

#include <algorithm>
#include <cstring>

namespace cobnut {
namespace {

constexpr uint32_t per_span(SegmentClass segment_class) {
  return static_cast<uint32_t>(kSpanBytes / segment_bytes(segment_class));
}
static_assert(per_span(SegmentClass::kSmall) == 16 && per_span(SegmentClass::kBig) == 11);
static_assert(segment_bytes(SegmentClass::kBig) == PagePool::kOddSheetBytes);

constexpr uint32_t kSegmentsInSheets = 64;  // for about 30,000 keys

}  // namespace

SegmentStore::SegmentStore(PagePool& pages)
    : sheets_max_(pages.has_sheets() ? kSegmentsInSheets : 0), pages_(pages) {}

SegmentStore::~SegmentStore() {
  for (const std::vector<char*>& pieces : pieces_) ASSERT(pieces.empty());
}

size_t SegmentStore::capacity(SegmentClass segment_class) const {
  const size_t pieces = pieces_[static_cast<uint32_t>(segment_class)].size();
  const size_t sheets = std::min<size_t>(pieces, sheets_max_);
  return sheets + (pieces - sheets) * per_span(segment_class);
}

Segment* SegmentStore::at(SegmentClass segment_class, uint32_t index) const {
  const std::vector<char*>& pieces = pieces_[static_cast<uint32_t>(segment_class)];
  if (index < sheets_max_) return reinterpret_cast<Segment*>(pieces[index]);
  index -= sheets_max_;
  char* span = pieces[sheets_max_ + index / per_span(segment_class)];
  return reinterpret_cast<Segment*>(span +
                                    index % per_span(segment_class) * segment_bytes(segment_class));
}

Segment* SegmentStore::allocate(SegmentClass segment_class) {
  uint32_t& count = counts_[static_cast<uint32_t>(segment_class)];
  if (count == capacity(segment_class)) {
    char* const piece = count < sheets_max_ ? pages_.sheets(segment_bytes(segment_class)).allocate()
                                            : pages_.allocate(1);
    if (piece == nullptr) return nullptr;
    pieces_[static_cast<uint32_t>(segment_class)].push_back(piece);
  }
  Segment* segment = at(segment_class, count);
  memset(static_cast<void*>(segment), 0, segment_bytes(segment_class));
  segment->index = count++;
  used_bytes_ += segment_bytes(segment_class);
  segment->armed = kNoHandle;
  segment->segment_class = segment_class;
  return segment;
}

void SegmentStore::release(Segment* segment) {
  const SegmentClass segment_class = segment->segment_class;
  uint32_t& count = counts_[static_cast<uint32_t>(segment_class)];
  ASSERT_OP(segment->index, <, count);
  Segment* last = at(segment_class, --count);
  used_bytes_ -= segment_bytes(segment_class);
  if (last != segment) {
    ASSERT(last->owner != nullptr);
    const uint32_t index = segment->index;
    memcpy(static_cast<void*>(segment), last, segment_bytes(segment_class));
    segment->index = index;
    segment->owner->segment_moved(segment);
  }
  std::vector<char*>& pieces = pieces_[static_cast<uint32_t>(segment_class)];
  // Half a span is kept in reserve, so that spans are not freed and allocated in quick succession.
  const uint32_t keep = count <= sheets_max_ ? 0 : per_span(segment_class) / 2;
  if (count < sheets_max_) {
    pages_.sheets(segment_bytes(segment_class)).release(pieces.back());
    pieces.pop_back();
  } else if (capacity(segment_class) >= count + keep + per_span(segment_class)) {
    pages_.release(pieces.back(), 1);
    pieces.pop_back();
  }
}

uint64_t SegmentStore::lines() const {
  uint64_t lines = 0;
  for (uint32_t c = 0; c < kSegmentClasses; c++)
    lines += uint64_t{counts_[c]} * (kSegmentLines[c] - 1);
  return lines;
}

size_t SegmentStore::committed_bytes() const {
  size_t bytes = 0;
  for (const SegmentClass c : {SegmentClass::kTiny, SegmentClass::kSmall, SegmentClass::kBig})
    bytes += capacity(c) * kSpanBytes / per_span(c);
  return bytes;
}

}  // namespace cobnut
