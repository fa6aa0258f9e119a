// The numbers in the MODULE messages that Cobnut nodes send each other. They are big endian.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::cluster {

constexpr size_t kModuleHeadBytes = 13;  // u64 module, u32 bytes after the kind, u8 kind

inline void put_number(std::string& to, uint64_t number, size_t bytes) {
  while (bytes-- > 0) to += static_cast<char>(number >> (8 * bytes));
}

// REQUIRES: `from` has that many bytes.
inline uint64_t take_number(Bytes& from, size_t bytes) {
  uint64_t number = 0;
  for (const char byte : from.substr(0, bytes)) number = number << 8 | static_cast<uint8_t>(byte);
  from.remove_prefix(bytes);
  return number;
}

}  // namespace cobnut::cluster
