#include "search/match/match.h"

#include "search/segment/segment.h"

namespace cobnut::search {

KeyId Match::id() const { return segment->records[ordinal].id(); }
uint64_t Match::serial() const { return segment->records[ordinal].serial; }
uint64_t Match::hash() const { return segment->records[ordinal].hash; }

std::optional<double> Match::number(FieldNumber field) const {
  const std::span<const double> values = segment->numbers_of(field).of(ordinal);
  if (values.empty()) return std::nullopt;
  return values.front();
}

std::optional<Bytes> Match::sort_text(FieldNumber field) const {
  return segment->strings[segment->layout.column_of[field]].of(ordinal);
}

}  // namespace cobnut::search
