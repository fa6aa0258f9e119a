// The texts that the driver of HTTP writes and reads: URLs, and the header Cache-Control.
#pragma once

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/text.h"
#include "store_program/hex.h"

namespace cobnut::store_program {

constexpr Bytes kKeyPlaceholder = "{key}";

// The address with the percent-encoded key in place of each placeholder.
inline std::string url_of(std::string address, Bytes key) {
  const Bytes plain = key == "." || key == ".." ? "" : "-._~";
  std::string encoded;
  for (const char c : key) {
    const bool is_plain = isalnum(static_cast<uint8_t>(c)) || plain.find(c) != Bytes::npos;
    encoded += is_plain ? std::string(1, c) : "%" + to_hex({&c, 1});
  }
  for (size_t at = 0; (at = address.find(kKeyPlaceholder, at)) != Bytes::npos;
       at += encoded.size()) {
    address.replace(at, kKeyPlaceholder.size(), encoded);
  }
  return address;
}

// The seconds of the directive max-age. RFC 9111 lets 2^31 stand for all larger numbers.
inline std::optional<int64_t> max_age_of(Bytes cache_control) {
  constexpr uint64_t kSecondsMax = uint64_t{1} << 31;
  constexpr Bytes kDirective = ",max-age=";
  std::string text = "," + to_lower(cache_control);
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t' || c == '"'; });
  const size_t at = text.find(kDirective);
  if (at == Bytes::npos) return std::nullopt;
  const char* digits = text.data() + at + kDirective.size();
  uint64_t seconds = kSecondsMax;  // stays if the number overflows
  if (std::from_chars(digits, text.data() + text.size(), seconds).ptr == digits)
    return std::nullopt;
  return std::min(seconds, kSecondsMax);
}

}  // namespace cobnut::store_program
