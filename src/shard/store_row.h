// What a store holds for one key, or is to hold.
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
  std::vector<std::string> texts;  // the value of a string; the fields and values of a hash
  int64_t expiry_ms = kNoExpiry;   // Unix time

  // A hash without fields is a row, but no key.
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
