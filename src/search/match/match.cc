#include "search/match/match.h"

#include "search/segment/segment.h"

namespace cobnut::search {

KeyId Match::id() const { return segment->records[doc_id].id(); }
uint64_t Match::serial() const { return segment->records[doc_id].serial; }
uint64_t Match::hash() const { return segment->records[doc_id].hash; }

std::optional<double> Match::number(FieldNumber field) const {
  const std::span<const double> values = segment->numbers_of(field).of(doc_id);
  if (values.empty()) return std::nullopt;
  return values.front();
}

std::optional<Bytes> Match::sort_text(FieldNumber field) const {
  return segment->strings[segment->layout.column_of[field]].of(doc_id);
}

}  // namespace cobnut::search
