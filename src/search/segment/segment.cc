#include "search/segment/segment.h"

#include <algorithm>

namespace cobnut::search {

Segment::Segment(const SegmentLayout& index_layout, size_t documents)
    : layout(index_layout), numbers(layout.number_columns), strings(layout.string_columns) {
  records.reserve(documents);
  if (!layout.texts.empty()) norms.reserve(documents);
}

void Segment::finish(Budget& budget) {
  document_bytes = block_class(sizeof(Segment)) + heap_bytes(records) + heap_bytes(norms);
  term_bytes = terms.bytes();
  serial_counts.finish(budget);
  column_bytes = heap_bytes(numbers) + heap_bytes(strings) + serial_counts.bytes();
  entries = terms.postings();
  for (NumberColumn& column : numbers) {
    column.finish(budget);
    column_bytes += column.bytes();
    entries += column.size();
  }
  for (StringColumn& column : strings) {
    column.finish(budget);
    column_bytes += column.bytes();
  }
}

uint32_t Segment::serials_of(DocId doc_id) const {
  if (serial_counts.size() == 0) return 1;
  const std::span<const double> count = serial_counts.of(doc_id);
  return count.empty() ? 1 : static_cast<uint32_t>(count.front());
}

// Serials are spread almost evenly, so interpolation needs few probes, and each is a cache miss.
// Bisection takes over where they are not.
DocId Segment::find(Serial serial) const {
  constexpr int kInterpolationsMax = 6;
  DocId low = 0, high = size() - 1;
  for (int probes = 0; records[low].serial < serial && serial <= records[high].serial; probes++) {
    const double share = probes < kInterpolationsMax
                             ? static_cast<double>(serial - records[low].serial) /
                                   static_cast<double>(records[high].serial - records[low].serial)
                             : 0.5;
    const DocId probe = std::min(high, low + 1 + static_cast<DocId>(share * (high - low - 1)));
    if (records[probe].serial <= serial) {
      low = probe;
    } else {
      high = probe - 1;
    }
  }
  const DocId floor = records[low].serial == serial ? low : high;
  return serial - records[floor].serial < serials_of(floor) ? floor : kNoDocId;
}

}  // namespace cobnut::search
