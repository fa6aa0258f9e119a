// Bytes as pairs of hexadecimal digits: for cursors, URLs and PostgreSQL's bytea.
#pragma once

#include <cctype>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store_program {

inline std::string to_hex(Bytes bytes) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string hex;
  for (const char byte : bytes) {
    hex += kDigits[static_cast<uint8_t>(byte) >> 4];
    hex += kDigits[byte & 15];
  }
  return hex;
}

// Encodes all but RFC 3986's unreserved characters and those in `kept`. The digits are in upper
// case, which is the canonical form of AWS's Signature Version 4.
inline std::string percent_encoded(Bytes text, Bytes kept = {}) {
  std::string encoded;
  for (const char c : text) {
    const bool is_unreserved =
        isalnum(static_cast<uint8_t>(c)) != 0 || Bytes("-._~").find(c) != Bytes::npos;
    if (is_unreserved || kept.find(c) != Bytes::npos) {
      encoded += c;
    } else {
      encoded.append("%").append(to_hex({&c, 1}));
    }
  }
  return encoded;
}

inline std::optional<std::string> from_hex(Bytes hex) {
  if (hex.size() % 2 != 0) return std::nullopt;
  std::string bytes(hex.size() / 2, '\0');
  for (size_t i = 0; i < bytes.size(); i++) {
    const char* pair = hex.data() + 2 * i;
    uint8_t byte = 0;
    if (std::from_chars(pair, pair + 2, byte, 16).ptr != pair + 2) return std::nullopt;
    bytes[i] = static_cast<char>(byte);
  }
  return bytes;
}

}  // namespace cobnut::store_program
