// How a packed hash stores a name or a value. Unlike a listpack's entry, it has no length at its
// end, because nothing reads a hash backwards.
//
//   00nnnnnn + n B        text of n < 64 B      01xxxxxx           integer 0..63
//   10101nnn + 1 B + n B  text of n < 2048 B    100xxxxx + 1 B     integer 0..8191
//   10110000 + 4 B + n B  text of any length    10100nnn + n+1 B   signed integer, big-endian
//
// Higher first bytes are the prefixes of packed_hash.h. These bytes never come from outside of the
// process (H3), so nothing validates them. Any thread may call the functions.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "base/text_or_integer.h"

namespace cobnut::packed_text {

enum Code : uint8_t {
  kInteger6 = 0x40,
  kInteger13 = 0x80,
  kIntegerBytes = 0xa0,
  kText11 = 0xa8,
  kText32 = 0xb0,
  kCodesEnd,
};
constexpr size_t kHeadBytesMax = 9;  // bytes beside those of a text

inline uint32_t byte_at(const char* at) { return static_cast<uint8_t>(*at); }

// The whole size by the first byte. It is 0 for a long text, and for a prefix.
inline constexpr auto kSizeByCode = [] {
  std::array<uint8_t, 256> sizes{};
  for (size_t code = 0; code < kText11; code++) {
    sizes[code] = static_cast<uint8_t>(code < kInteger6       ? 1 + code
                                       : code < kInteger13    ? 1
                                       : code < kIntegerBytes ? 2
                                                              : 2 + code % 8);
  }
  return sizes;
}();

inline Bytes long_text_at(const char* at) {
  if (byte_at(at) == kText32) return {at + 5, load_as<uint32_t>(at + 1)};
  return {at + 2, byte_at(at) % 8 << 8 | byte_at(at + 1)};
}

[[gnu::always_inline]] inline const char* skip(const char* at) {
  if (const size_t size = kSizeByCode[byte_at(at)]) [[likely]]
    return at + size;
  const Bytes text = long_text_at(at);
  return text.data() + text.size();
}

[[gnu::always_inline]] inline TextOrInteger read(const char* at) {
  const uint32_t code = byte_at(at);
  if (code < kInteger6) return {.bytes = {at + 1, code}};
  if (code < kInteger13) return {.integer = code % 64, .is_integer = true};
  if (code < kIntegerBytes)
    return {.integer = code % 32 << 8 | byte_at(at + 1), .is_integer = true};
  if (code >= kText11) return {.bytes = long_text_at(at)};
  int64_t integer = int64_t{byte_at(at + 1) ^ 128} - 128;
  for (size_t i = 0; i < code % 8; i++) integer = integer * 256 + byte_at(at + 2 + i);
  return {.integer = integer, .is_integer = true};
}

[[gnu::always_inline]] inline size_t size_of(const TextOrInteger& text) {
  if (!text.is_integer) {
    const size_t size = text.bytes.size();
    return size + (size < 64 ? 1 : size < 2048 ? 2 : 5);
  }
  const auto bits = static_cast<uint64_t>(text.integer);
  if (bits < 8192) return bits < 64 ? 1 : 2;
  return 2 + std::bit_width(text.integer < 0 ? ~bits : bits) / 8;
}

[[gnu::always_inline]] inline char* write_integer(char* to, const TextOrInteger& text) {
  const auto bits = static_cast<uint64_t>(text.integer);
  size_t rest = size_of(text) - 1;
  *to++ = static_cast<char>(bits < 64     ? kInteger6 | bits
                            : bits < 8192 ? kInteger13 | bits >> 8
                                          : kIntegerBytes | (rest - 1));
  while (rest-- > 0) *to++ = static_cast<char>(bits >> 8 * rest);
  return to;
}

// Writes size_of(text) bytes, and returns their end.
// REQUIRES: a text is no integer for TextOrInteger::parse(), so that equal texts get equal bytes.
[[gnu::always_inline]] inline char* write(char* to, const TextOrInteger& text) {
  if (text.is_integer) return write_integer(to, text);
  const auto size = static_cast<uint32_t>(text.bytes.size());
  if (size < 2048) {
    if (size >= 64) *to++ = static_cast<char>(kText11 | size >> 8);
    *to++ = static_cast<char>(size);
  } else {
    *to++ = static_cast<char>(kText32);
    to = static_cast<char*>(memcpy(to, &size, sizeof size)) + sizeof size;
  }
  if (size > 0) memcpy(to, text.bytes.data(), size);  // an empty view may point nowhere
  return to + size;
}

// Returns the last byte that write() writes. Names tend to differ there.
inline char last_byte_of(const TextOrInteger& text) {
  if (!text.is_integer) return text.bytes.empty() ? '\0' : text.bytes.back();
  const auto bits = static_cast<uint64_t>(text.integer);
  return static_cast<char>(bits < 64 ? kInteger6 | bits : bits);
}

[[gnu::always_inline]] inline bool equals(const char* at, const TextOrInteger& text) {
  const TextOrInteger stored = read(at);
  return stored.is_integer == text.is_integer &&
         (text.is_integer ? stored.integer == text.integer : same_bytes(stored.bytes, text.bytes));
}

}  // namespace cobnut::packed_text
