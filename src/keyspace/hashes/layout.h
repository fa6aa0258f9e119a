// A layout is a list of field names that many hashes share. The position of a name is its column.
// A layout never changes, so any thread may read it. Cost: the names, and up to 24 bytes for each.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

using Column = uint32_t;
constexpr size_t kColumnsMax = 512;           // the default of hash-max-listpack-entries
constexpr Column kOwnName = 2 * kColumnsMax;  // stands for a name that the layout lacks

// Each lookup of a field pays for this hash, so it is cheaper than that of keys. It needs no secret
// seed, because colliding names cost a linear search of one layout at worst.
[[gnu::always_inline]] inline uint64_t field_name_hash(Bytes name) {
  const auto mix = [](uint64_t word) {
    const __uint128_t product = __uint128_t{word} * 0x9e3779b97f4a7c15;  // 2^64 / the golden ratio
    return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
  };
  const char* const text = name.data();
  const size_t size = name.size();
  uint64_t hash = size;
  if (size >= 8) {
    for (size_t at = 0; at + 8 < size; at += 8) hash = mix(hash ^ load_as<uint64_t>(text + at));
    hash ^= load_as<uint64_t>(text + size - 8);
  } else if (size >= 4) {
    hash ^= uint64_t{load_as<uint32_t>(text + size - 4)} << 32 | load_as<uint32_t>(text);
  } else {
    for (const char byte : name) hash = hash << 8 | static_cast<uint8_t>(byte);
  }
  return mix(mix(hash));
}

class Layout {
 public:
  // REQUIRES: the names differ, and there are 1 to kColumnsMax of them.
  explicit Layout(std::span<const Bytes> names);
  Layout(const Layout&) = delete;
  Layout& operator=(const Layout&) = delete;

  std::span<const Bytes> names() const { return names_; }  // indexed by Column
  // Returns kOwnName if the layout lacks the name.
  [[gnu::always_inline]] Column column_of(Bytes name) const {
    for (size_t slot = field_name_hash(name);; slot++) {
      const Column column = slots_[slot & slot_mask_];
      if (column == kOwnName || same_bytes(names_[column], name)) return column;
    }
  }
  size_t text_bytes() const { return text_.size(); }  // total length of the names
  // Returns about how many bytes a field takes more in a listpack than in this layout.
  size_t saved_bytes_per_field() const { return saved_bytes_per_field_; }
  size_t memory_bytes() const;

 private:
  std::vector<Bytes> names_;  // views into text_
  size_t slot_mask_;
  std::vector<uint16_t> slots_;  // a hash table of columns, which is at most half full
  size_t saved_bytes_per_field_;
  std::string text_;
};

}  // namespace cobnut
