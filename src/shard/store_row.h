// The value and expiry of one key, as read from or written to a store (the database behind a map).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "keyspace/values/entry.h"

namespace cobnut {

struct StoreRow {
  enum class Kind : uint8_t { kAbsent, kString, kHash };
  Kind kind = Kind::kAbsent;
  std::vector<std::string> texts;  // a string's value, or a hash's alternating fields and values
  int64_t expiry_ms = kNoExpiry;   // Unix time at which the row expires
  std::map<std::string, int64_t> field_expiries_ms;  // only a Redis server has such fields

  // Returns whether loading this row creates a key. An expired row or a hash without fields does
  // not.
  bool makes_key(int64_t now_ms) const {
    return !texts.empty() && (expiry_ms == kNoExpiry || now_ms <= expiry_ms);
  }
  // Returns nullptr if the row lacks the field. The value of a string has an empty name.
  const std::string* value_of(Bytes field) const {
    if (kind == Kind::kString) return &texts[0];
    for (size_t i = 0; i < texts.size(); i += 2) {
      if (texts[i] == field) return &texts[i + 1];
    }
    return nullptr;
  }
  std::string* value_of(Bytes field) {
    return const_cast<std::string*>(std::as_const(*this).value_of(field));
  }
  size_t bytes() const {
    size_t bytes = 0;
    for (const std::string& text : texts) bytes += sizeof(std::string) + text.size();
    return bytes;
  }
};

}  // namespace cobnut
