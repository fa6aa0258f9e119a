// An intset is a sorted array of distinct integers. It encodes a small set that has only integers.
// The layout is the little-endian one that Redis uses for DUMP:
//
//   width of an integer in bytes (2, 4 or 8) u32 | count u32 | integers, ascending
//
// All integers have the width of the widest one that was ever added. A lookup takes O(log n), and
// an edit takes O(n) for one memmove. Edits work on a listpack::Storage (types/listpack/edit.h).
// Any thread may call these functions, and only the Storage allocates. Untrusted input must pass
// valid() first, because every other function REQUIRES a valid intset.
#pragma once

#include <cstdint>
#include <cstring>

#include "base/assert.h"
#include "base/bytes.h"
#include "types/listpack/edit.h"

namespace cobnut::intset {

constexpr size_t kHeaderBytes = 8;

struct SearchResult {
  uint32_t index;  // position of the integer, or where it would be inserted
  bool found;
};

class IntsetView {
 public:
  explicit IntsetView(Bytes bytes) : data_(bytes.data()) {}
  explicit IntsetView(const char* data) : data_(data) {}

  uint32_t width() const { return header(0); }  // bytes per integer
  uint32_t count() const { return header(4); }
  bool empty() const { return count() == 0; }
  size_t bytes() const { return kHeaderBytes + size_t{width()} * count(); }
  Bytes all() const { return {data_, bytes()}; }
  int64_t at(uint32_t index) const {
    const char* from = data_ + kHeaderBytes + size_t{index} * width();
    switch (width()) {
      case 2:
        return load_as<int16_t>(from);
      case 4:
        return load_as<int32_t>(from);
      default:
        return load_as<int64_t>(from);
    }
  }
  SearchResult find(int64_t integer) const;

 private:
  uint32_t header(size_t at) const { return load_as<uint32_t>(data_ + at); }

  const char* data_;
};

// Returns true if the untrusted bytes are exactly one non-empty intset, with a valid width, a
// matching count and ascending integers. Takes O(n).
bool valid(Bytes bytes);

uint32_t width_of(int64_t integer);

namespace internal {
void write_header(char* set, uint32_t width, uint32_t count);
void write(char* set, uint32_t width, uint32_t index, int64_t integer);
// Re-encodes all integers at the larger `width`, and adds `integer`. That integer did not fit the
// old width, so it goes first or last.
void widen(char* set, uint32_t width, int64_t integer);
}  // namespace internal

// Overwrites the storage with an empty intset. Returns false, and changes nothing, if memory runs
// out.
template <listpack::Storage S>
[[nodiscard]] bool create(S& storage) {
  if (!storage.resize(kHeaderBytes)) return false;
  internal::write_header(storage.data(), 2, 0);
  return true;
}

// Inserts the integer. Returns false, and changes nothing, if memory runs out.
// REQUIRES: `location` is the result of a find(integer) that missed.
template <listpack::Storage S>
[[nodiscard]] bool insert(S& storage, SearchResult location, int64_t integer) {
  DEBUG_ASSERT(!location.found);
  const uint32_t count = IntsetView(storage.data()).count();
  const uint32_t old_width = IntsetView(storage.data()).width();
  const uint32_t width = width_of(integer) > old_width ? width_of(integer) : old_width;
  if (!storage.resize(kHeaderBytes + size_t{width} * (count + 1))) return false;
  char* const set = storage.data();
  if (width > old_width) {
    internal::widen(set, width, integer);
    return true;
  }
  char* const at = set + kHeaderBytes + size_t{width} * location.index;
  memmove(at + width, at, size_t{width} * (count - location.index));
  internal::write_header(set, width, count + 1);
  internal::write(set, width, location.index, integer);
  return true;
}

// Removes the integer at `index`. The width never shrinks, even if the set becomes empty.
template <listpack::Storage S>
void erase(S& storage, uint32_t index) {
  char* const set = storage.data();
  const uint32_t count = IntsetView(set).count();
  const uint32_t width = IntsetView(set).width();
  DEBUG_ASSERT(index < count);
  char* const at = set + kHeaderBytes + size_t{width} * index;
  memmove(at, at + width, size_t{width} * (count - index - 1));
  internal::write_header(set, width, count - 1);
  static_cast<void>(storage.resize(kHeaderBytes + size_t{width} * (count - 1)));
}

}  // namespace cobnut::intset
