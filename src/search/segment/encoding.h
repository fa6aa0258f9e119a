// What the parts of a segment share: variable-length integers, and the accounting of arrays.
// Segments never leave the process, so a reader trusts its bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "memory/large.h"
#include "search/budget.h"

namespace cobnut::search {

using DocId = uint32_t;  // the number of a document in its segment
constexpr DocId kNoDocId = UINT32_MAX;
using Serial = uint64_t;  // the number of a document in its index, from 1 on

inline void put_varint(std::string& out, uint64_t number) {
  for (; number > 127; number >>= 7) out += static_cast<char>(number | 128);
  out += static_cast<char>(number);
}

inline uint64_t take_varint(const char*& at) {
  uint64_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    number |= uint64_t{byte & 127u} << shift;
    if (byte < 128) return number;
  }
}

inline void put_sized(std::string& out, Bytes bytes) {
  put_varint(out, bytes.size());
  out += bytes;
}

inline Bytes take_sized(const char*& at) {
  const size_t size = take_varint(at);
  at += size;
  return {at - size, size};
}

// The allocator's rounding counts up to a page. What lies beyond that is never touched.
template <typename Array>
size_t heap_bytes(const Array& array) {
  constexpr size_t kPage = 4096;
  const size_t bytes = array.capacity() * sizeof(array[0]);
  return bytes == 0 ? 0 : std::min(block_class(bytes), bytes + kPage);
}

// shrink_to_fit() in steps: copying a whole segment takes tens of milliseconds.
template <typename Array>
void shrink(Array& array, Budget& budget) {
  constexpr size_t kSlice = 8192;
  if (array.capacity() == array.size()) return;
  Array tight;
  tight.reserve(array.size());
  for (size_t at = 0; at < array.size(); at += kSlice) {
    const size_t count = std::min(kSlice, array.size() - at);
    tight.insert(tight.end(), array.data() + at, array.data() + at + count);
    budget.step(count / 8);
  }
  array.swap(tight);
}

// Makes a comparison count steps, so that a long sort yields.
template <typename Less>
auto stepping(Budget& budget, Less less) {
  return [&budget, less](const auto& a, const auto& b) {
    budget.step();
    return less(a, b);
  };
}

}  // namespace cobnut::search
