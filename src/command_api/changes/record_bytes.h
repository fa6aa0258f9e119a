// Encodes and decodes the numbers and strings of a record (record.h).
#pragma once

#include <cstdint>
#include <cstring>
#include <iterator>
#include <string>

#include "base/bytes.h"

namespace cobnut::record_bytes {

template <typename Number>
void append_fixed(std::string& to, Number value) {
  to.append(reinterpret_cast<const char*>(&value), sizeof value);
}

inline size_t bytes_of_length(uint64_t length) {
  size_t bytes = 1;
  for (; length >= 128; length >>= 7) bytes++;
  return bytes;
}

// Writes a length through an output iterator, and returns the iterator after it.
template <typename Iterator>
Iterator put_length(Iterator to, uint64_t length) {
  for (; length >= 128; length >>= 7) *to++ = static_cast<char>(length | 128);
  *to++ = static_cast<char>(length);
  return to;
}

inline void append_length(std::string& to, uint64_t length) {
  put_length(std::back_inserter(to), length);
}

// A long text leaves room for what follows it. Otherwise the next byte would move all of it.
inline void append_text(std::string& to, Bytes text) {
  constexpr size_t kLongTextBytes = 64 << 10;
  append_length(to, text.size());
  if (text.size() >= kLongTextBytes) [[unlikely]]
    to.reserve(to.size() + text.size() + text.size() / 16);
  to.append(text);
}

// Consumes the bytes of a record. A read past the end sets `failed`, and later reads return
// nothing.
struct Reader {
  Bytes bytes;
  bool failed = false;

  Bytes raw(uint64_t size) {
    if (size > bytes.size()) {
      failed = true;
      size = bytes.size();
    }
    const Bytes taken = bytes.substr(0, size);
    bytes.remove_prefix(size);
    return taken;
  }
  template <typename Number>
  Number fixed() {
    Number value{};
    const Bytes taken = raw(sizeof value);
    if (!failed) memcpy(&value, taken.data(), sizeof value);
    return value;
  }
  uint64_t length() {
    uint64_t length = 0;
    for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(bytes.front());
      bytes.remove_prefix(1);
      length |= uint64_t{byte & 127u} << shift;
      if (byte < 128) return length;
    }
    failed = true;
    return 0;
  }
  Bytes text() { return raw(length()); }
};

}  // namespace cobnut::record_bytes
