// A large array or object. Its children are packed as always, but cut into leaves, so that a lookup
// or a change concerns one leaf. Document makes, changes and frees branches.
//
// A long string is a branch too, so that it grows in place and changes beside it do not copy it.
// Its only leaf begins with the text, and the rest of the leaf's size is room to grow.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"

namespace cobnut::json {

// A value becomes a branch above this size, and is packed again below half of it.
constexpr size_t kPackedBytesMax = 16 << 10;

struct BranchLeaf {
  char* data = nullptr;
  uint32_t size = 0;
  uint32_t whole_bytes = 0;  // with the branches that it points to
  uint32_t count = 0;        // of its children
  uint32_t first = 0;        // see Branch::first_index()

  Bytes bytes() const { return {data, size}; }
};

struct Branch {
  // An object finds the leaf of a name by a hash table. A slot has the number of a leaf plus one,
  // and some bits of the hash. So the leaves of an object keep their numbers, also when they become
  // empty, and a slot may be stale. Both are cleared when the table is built anew.
  static constexpr unsigned kMarkBits = 6;
  static uint32_t slot_for(uint64_t hash, uint32_t leaf) {
    return (leaf + 1) << kMarkBits | static_cast<uint32_t>(hash % (1u << kMarkBits));
  }
  // Calls `is_it` for each leaf that may have the name. Returns the slot at which that has said
  // true, or else a free one.
  template <typename IsIt>
  uint32_t& probe(uint64_t hash, IsIt&& is_it) const {
    for (uint64_t at = hash >> kMarkBits;; at++) {
      uint32_t& slot = slots[at & (slots.size() - 1)];
      const uint32_t leaf = (slot >> kMarkBits) - 1;
      if (slot == 0 || (slot == slot_for(hash, leaf) && is_it(leaf))) return slot;
    }
  }

  // The index of the first element in a leaf of an array. BranchLeaf::first counts from any origin,
  // and may wrap around. So a change near the front renumbers only the leaves before it.
  uint32_t first_index(const BranchLeaf& leaf) const { return leaf.first - leaves[0].first; }
  uint32_t leaf_with(uint64_t index) const {  // the last one, if the array has no such element
    const auto after = std::ranges::upper_bound(
        leaves, index, {}, [&](const BranchLeaf& leaf) { return first_index(leaf); });
    return static_cast<uint32_t>(after - leaves.begin() - 1);
  }

  Bytes text() const { return {leaves[0].data, whole_bytes}; }  // of a string

  std::span<BranchLeaf> leaves;
  std::span<BranchLeaf> room;  // the block around `leaves`, which may grow at both ends
  std::span<uint32_t> slots;   // a power of two
  size_t whole_bytes = 0;      // of all leaves
  uint32_t count = 0;          // of all leaves
  uint32_t slots_used = 0;
  bool is_object = false;
  Branch *previous = nullptr, *next = nullptr;  // all branches of the document
};

}  // namespace cobnut::json
