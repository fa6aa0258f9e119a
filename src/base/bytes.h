// A run of bytes that belongs to somebody else: keys, values, arguments, replies. Binary safe.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/simd.h"

namespace cobnut {

using Bytes = std::string_view;

// The value whose bytes begin here. They need not be aligned.
template <typename T>
[[gnu::always_inline]] inline T load_as(const char* from) {
  T value;
  memcpy(&value, from, sizeof(value));
  return value;
}

namespace internal {
// Their first and last bytes, which overlap where `size` is not twice as large.
template <typename Word>
[[gnu::always_inline]] inline bool same_ends(const char* a, const char* b, size_t size) {
  const size_t last = size - sizeof(Word);
  return load_as<Word>(a + last) == load_as<Word>(b + last) && load_as<Word>(a) == load_as<Word>(b);
}
}  // namespace internal

// a == b, up to 32 bytes without a call: keys, names of commands.
[[gnu::always_inline]] inline bool same_bytes(Bytes a, Bytes b) {
  const size_t size = a.size();
  if (b.size() != size) return false;
  if (size < 8) {
    if (size >= 4) return internal::same_ends<uint32_t>(a.data(), b.data(), size);
    if (size >= 2) return internal::same_ends<uint16_t>(a.data(), b.data(), size);
    return size == 0 || a[0] == b[0];
  }
  if (size <= 16) return internal::same_ends<uint64_t>(a.data(), b.data(), size);
  if (size > 32) return a == b;
  const auto equal = [&](size_t at) {
    return simd::equal(simd::load(a.data() + at), simd::load(b.data() + at));
  };
  return simd::is_full(simd::both(equal(0), equal(size - 16)));
}

}  // namespace cobnut
