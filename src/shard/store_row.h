// The value and expiry of one key, as read from or written to a store (the database behind a map).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "keyspace/values/entry.h"

namespace cobnut {

struct StoreRow {
  enum class Kind : uint8_t { kAbsent, kString, kHash };
  Kind kind = Kind::kAbsent;
  std::vector<std::string> texts;  // a string's value, or a hash's alternating fields and values
  int64_t expiry_ms = kNoExpiry;   // Unix time at which the row expires

  // Returns whether loading this row creates a key. An expired row or a hash without fields does
  // not.
  bool makes_key(int64_t now_ms) const {
    return !texts.empty() && (expiry_ms == kNoExpiry || now_ms <= expiry_ms);
  }
  size_t bytes() const {
    size_t bytes = 0;
    for (const std::string& text : texts) bytes += sizeof(std::string) + text.size();
    return bytes;
  }
};

}  // namespace cobnut
