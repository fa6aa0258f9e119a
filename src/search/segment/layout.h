// Where the segments of an index keep each field. It follows from the definition.
// Immutable; any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "search/schema/definition.h"
#include "search/segment/encoding.h"

namespace cobnut::search {

struct SegmentLayout {
  explicit SegmentLayout(std::shared_ptr<const Definition> index_definition);

  // Positions count the words of all TEXT fields of a document. An occurrence is one varint: the
  // gap to the term's previous position, and in the low bits the field's index in `texts`.
  void put_occurrence(std::string& out, uint32_t gap, FieldNumber field) const {
    put_varint(out, uint64_t{gap} << text_bits | text_of[field]);
  }
  template <typename Visit>  // (const Field&, uint32_t position)
  void for_each_occurrence(Bytes occurrences, Visit visit) const {
    uint32_t position = 0;
    for (const char* at = occurrences.data(); at != occurrences.data() + occurrences.size();) {
      const uint64_t occurrence = take_varint(at);
      position += static_cast<uint32_t>(occurrence >> text_bits);
      visit(*texts[occurrence & ((1u << text_bits) - 1)], position);
    }
  }

  std::shared_ptr<const Definition> definition;
  std::vector<const Field*> texts, vectors;  // without those that are NOINDEX
  std::vector<FieldNumber> index_missing;
  uint32_t text_bits = 0;
  uint16_t number_columns = 0, string_columns = 0;

  // -- by field number
  std::vector<uint16_t> text_of;    // an index into `texts`
  std::vector<uint16_t> column_of;  // into Segment::numbers, Segment::strings, or `vectors`
};

}  // namespace cobnut::search
