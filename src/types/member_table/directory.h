// The directory of a MemberTable (member_table.h), which is a trie over the bits of the hash. Only
// the table's implementation includes this file.
#pragma once

#include <algorithm>

#include "types/member_table/member_table.h"

namespace cobnut {

constexpr unsigned kNodeBits = 6;
// Maximum number of hash bits that select a leaf. A scan cursor has the same number of bits.
constexpr unsigned kDepthMax = 48;

inline uint64_t prefix_of(uint64_t hash, unsigned depth) {
  return depth == 0 ? 0 : hash & ~(UINT64_MAX >> depth);
}

// A tagged pointer in the directory. It points to a leaf, or to a node if its lowest bit is set.
struct MemberTable::Child {
  uintptr_t link;

  explicit Child(uintptr_t of) : link(of) {}
  explicit Child(const MemberLeaf* leaf) : link(reinterpret_cast<uintptr_t>(leaf)) {}
  explicit Child(const Node* node) : link(reinterpret_cast<uintptr_t>(node) | 1) {}
  bool is_node() const { return (link & 1) != 0; }
  const char* address() const { return reinterpret_cast<const char*>(link & ~uintptr_t{1}); }
  MemberLeaf* leaf() const { return reinterpret_cast<MemberLeaf*>(link); }
  Node* node() const { return reinterpret_cast<Node*>(link - 1); }
};

struct MemberTable::Node {
  int64_t next_expiry_ms;  // lower bound on the expiry times in this subtree
  uint8_t base;            // number of hash bits that the ancestors consume
  uint8_t bits;            // number of hash bits that this node consumes, 1 to kNodeBits

  static size_t bytes(unsigned bits) { return sizeof(Node) + (size_t{8} << bits); }
  uintptr_t* slots() { return reinterpret_cast<uintptr_t*>(this + 1); }
  uint32_t count() const { return 1u << bits; }
  uint32_t slot_of(uint64_t hash) const {
    return static_cast<uint32_t>((hash << base) >> (64 - bits));
  }
  // Returns how many slots of this node point to one leaf of this depth.
  uint32_t span(unsigned depth) const { return 1u << (base + bits - depth); }
  uint32_t span(Child child) const { return child.is_node() ? 1 : span(child.leaf()->depth); }
  void fill(uint32_t first, uint32_t span, Child child) {
    std::fill_n(slots() + first, span, child.link);
  }
};

}  // namespace cobnut
