#include "keyspace/hashes/layout.h"

#include <bit>

#include "base/assert.h"

namespace cobnut {

Layout::Layout(std::span<const Bytes> names)
    : names_(names.size()),
      slot_mask_(std::bit_ceil(2 * names.size()) - 1),
      slots_(slot_mask_ + 1, kOwnName) {
  ASSERT(!names.empty() && names.size() <= kColumnsMax);
  for (const Bytes name : names) text_.append(name);
  text_.shrink_to_fit();
  constexpr size_t kLengthBytes = 3;  // two for the name, and one after the value
  saved_bytes_per_field_ = text_.size() / names.size() + kLengthBytes;
  const char* text = text_.data();
  for (size_t column = 0; column < names.size(); column++) {
    DEBUG_ASSERT(column_of(names[column]) == kOwnName);
    names_[column] = {text, names[column].size()};
    text += names[column].size();
    size_t slot = field_name_hash(names[column]);
    while (slots_[slot & slot_mask_] != kOwnName) slot++;
    slots_[slot & slot_mask_] = static_cast<uint16_t>(column);
  }
}

size_t Layout::memory_bytes() const {
  return sizeof(*this) + names_.size() * sizeof(Bytes) + slots_.size() * sizeof(uint16_t) +
         text_.capacity();
}

}  // namespace cobnut
