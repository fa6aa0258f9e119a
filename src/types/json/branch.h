// A branch is the form of a large JSON array or object. Its children have the usual packed format,
// but are divided into leaves, so that a lookup or a change touches only one leaf. Document
// creates, changes and frees branches.
//
// A long string is a branch too, so that it grows in place and is not copied when its neighbours
// change. Its only leaf holds the text, followed by room to grow.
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
  uint32_t whole_bytes = 0;  // `size` plus the sizes of all branches below this leaf
  uint32_t count = 0;        // number of children in this leaf
  uint32_t first = 0;        // relative index of the first element; see Branch::first_index()

  Bytes bytes() const { return {data, size}; }
};

struct Branch {
  // An object has a hash table that maps a member name to its leaf. A slot holds the leaf's number
  // plus one, and kMarkBits bits of the hash. Leaves therefore keep their numbers even when they
  // become empty, and a slot may be stale. Rebuilding the table drops empty leaves and stale slots.
  static constexpr unsigned kMarkBits = 6;
  static uint32_t slot_for(uint64_t hash, uint32_t leaf) {
    return (leaf + 1) << kMarkBits | static_cast<uint32_t>(hash % (1u << kMarkBits));
  }
  // Calls is_it(leaf) for each leaf that may have a name with this hash. Returns the first slot for
  // which that call returns true, or else a free slot.
  template <typename IsIt>
  uint32_t& probe(uint64_t hash, IsIt&& is_it) const {
    for (uint64_t at = hash >> kMarkBits;; at++) {
      uint32_t& slot = slots[at & (slots.size() - 1)];
      const uint32_t leaf = (slot >> kMarkBits) - 1;
      if (slot == 0 || (slot == slot_for(hash, leaf) && is_it(leaf))) return slot;
    }
  }

  // Returns the array index of the leaf's first element. BranchLeaf::first has an arbitrary origin
  // and may wrap around, so a change near the front renumbers only the leaves before it.
  uint32_t first_index(const BranchLeaf& leaf) const { return leaf.first - leaves[0].first; }
  // Returns the number of the leaf that holds element `index`, or of the last leaf if the index is
  // out of range.
  uint32_t leaf_with(uint64_t index) const {
    const auto after = std::ranges::upper_bound(
        leaves, index, {}, [&](const BranchLeaf& leaf) { return first_index(leaf); });
    return static_cast<uint32_t>(after - leaves.begin() - 1);
  }

  Bytes text() const { return {leaves[0].data, whole_bytes}; }  // REQUIRES: the branch is a string

  std::span<BranchLeaf> leaves;
  std::span<BranchLeaf> room;  // allocation that holds `leaves`, with spare room at both ends
  std::span<uint32_t> slots;   // an object's hash table; its size is a power of two
  size_t whole_bytes = 0;      // sum of whole_bytes over all leaves
  uint32_t count = 0;          // number of children in all leaves
  uint32_t slots_used = 0;
  bool is_object = false;
  Branch *previous = nullptr, *next = nullptr;  // links in the list of all branches of the document
};

}  // namespace cobnut::json
