#include "search/segment/layout.h"

#include <utility>

namespace cobnut::search {

SegmentLayout::SegmentLayout(std::shared_ptr<const Definition> index_definition)
    : definition(std::move(index_definition)) {
  for (const Field& field : definition->fields) {
    text_of.push_back(static_cast<uint16_t>(texts.size()));
    if (field.type == FieldType::kText && !field.no_index) texts.push_back(&field);
    if (field.index_missing) index_missing.push_back(field.number);

    uint16_t& column = column_of.emplace_back();
    if (field.type == FieldType::kVector) {
      column = static_cast<uint16_t>(vectors.size());
      if (!field.no_index) vectors.push_back(&field);
    } else if (field.type == FieldType::kNumeric || field.type == FieldType::kGeo) {
      column = number_columns++;
    } else if (field.sortable) {
      column = string_columns++;
    }
  }
  while (size_t{1} << text_bits < texts.size()) text_bits++;
}

}  // namespace cobnut::search
