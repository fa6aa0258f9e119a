// A leaf of a large sorted set. It packs about 30 elements, ordered by (score, member), into one
// block. The block is sized to its contents, up to about 1 KiB.
//
//   header | tags, 1 B each | sizes, 1 B each | stored members | free space | scores, 8 B each
//
// An element with a 12-byte member takes 8 + 1 + 1 + 12 = 22 bytes. Its share of the header adds 1
// byte, and rounding to jemalloc's size classes adds 2. The tag is one byte of the member's hash,
// and a lookup compares 16 tags at a time. An element is "special" if it has a deadline (an expiry
// time), or if its member is so long that it is stored "outside", in a separate block. The high
// bit of the size byte marks such an element, which is stored as:
//
//   kind, 1 B | [deadline, 6 B, Unix ms] | member, or pointer (8 B) and length (4 B) if outside
//
// These functions only edit a block. SortedSet (sorted_set.h) allocates the blocks and keeps the
// order. Owner: the thread that holds the shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/simd.h"
#include "memory/large.h"

namespace cobnut::zset {

struct Inner;

struct TreeNode {
  Inner* parent;
  int64_t deadline_min_ms;  // lower bound on the expiry times in this subtree, or INT64_MAX
};

struct Leaf : TreeNode {
  uint32_t id;        // number by which the member index refers to this leaf
  uint16_t capacity;  // size of the allocation in bytes
  uint16_t stored;    // total size of the stored members in bytes
  uint8_t count;      // number of elements

  uint8_t* tags() { return reinterpret_cast<uint8_t*>(this) + kHeaderBytes; }
  const uint8_t* tags() const { return const_cast<Leaf*>(this)->tags(); }
  uint8_t* sizes() { return tags() + count; }
  const uint8_t* sizes() const { return tags() + count; }
  char* members() { return reinterpret_cast<char*>(sizes() + count); }
  const char* members() const { return reinterpret_cast<const char*>(sizes() + count); }
  char* scores() {
    return reinterpret_cast<char*>(this) + capacity - size_t{count} * sizeof(double);
  }
  const char* scores() const { return const_cast<Leaf*>(this)->scores(); }

  double score(uint32_t i) const { return load_as<double>(scores() + i * sizeof(double)); }
  void set_score(uint32_t i, double score) {
    memcpy(scores() + i * sizeof(double), &score, sizeof(score));
  }

  // The header ends directly after `count`. Unlike sizeof(Leaf), this size excludes the padding.
  static constexpr size_t kHeaderBytes = 25;
};

constexpr size_t kElementBytes = 1 + 1 + sizeof(double);  // an element's tag, size byte and score
constexpr uint8_t kSpecial = 0x80;
constexpr uint8_t kSizeMask = 0x7f;
constexpr size_t kInlineMemberMax = 112;  // longer members are stored in a separate block
constexpr size_t kDeadlineBytes = 6;      // enough for Unix ms up to the year 10889
constexpr size_t kStoredMax = 1 + kDeadlineBytes + kInlineMemberMax;
static_assert(kStoredMax <= kSizeMask);
// Minimum size of a leaf. SIMD code loads 16 bytes from any tag or size byte, and must stay inside
// the block.
constexpr size_t kLeafBytesMin = 128;

// A member in its stored form. If `special` is set, the bytes include a deadline or a pointer to a
// separate block, which the set must free.
struct Stored {
  Bytes bytes;
  bool special;
};
struct [[gnu::packed]] Outside {  // in its stored form
  char* block;
  uint32_t bytes;
};
enum Kind : uint8_t { kHasDeadline = 1, kIsOutside = 2 };

// Scratch space for the stored form of a member that has a deadline or a separate block.
struct StoredBuffer {
  char bytes[kStoredMax];
};
// Encodes a member and its deadline. If the member is longer than kInlineMemberMax, `outside` must
// be the separate block that holds it.
Stored stored_form(Bytes member, int64_t deadline_ms, char* outside, StoredBuffer* buffer);

inline size_t used_bytes(const Leaf& leaf) {
  return Leaf::kHeaderBytes + leaf.count * kElementBytes + leaf.stored;
}
inline size_t free_bytes(const Leaf& leaf) { return leaf.capacity - used_bytes(leaf); }
// Returns the allocation size for a leaf that needs `bytes` bytes.
inline size_t leaf_capacity(size_t bytes) { return block_class(std::max(bytes, kLeafBytesMin)); }

// Returns the offset of stored member i, which is the sum of the sizes before it.
inline uint32_t member_offset(const Leaf& leaf, uint32_t i) {
  alignas(16) static constexpr uint8_t kMasks[32] = {
      kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask,
      kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask, kSizeMask};
  const uint8_t* at = leaf.sizes();
  simd::Sum sum{};
  for (; i >= 16; i -= 16, at += 16)
    sum = simd::add(sum, simd::both(simd::load(at), simd::load(kMasks)));
  return simd::total(simd::add(sum, simd::both(simd::load(at), simd::load(kMasks + 16 - i))));
}

inline Stored stored_at(const Leaf& leaf, uint32_t i, uint32_t offset) {
  const uint8_t size = leaf.sizes()[i];
  return {{leaf.members() + offset, static_cast<size_t>(size & kSizeMask)}, (size & kSpecial) != 0};
}
inline Stored stored_at(const Leaf& leaf, uint32_t i) {
  return stored_at(leaf, i, member_offset(leaf, i));
}
Bytes special_member(Bytes stored);
int64_t special_deadline(Bytes stored);  // returns INT64_MAX if the member has no TTL
Outside special_outside(Bytes stored);   // the result's `block` is nullptr if the member is inline
inline Bytes member_of(const Stored& stored) {
  return stored.special ? special_member(stored.bytes) : stored.bytes;
}
inline Bytes member_at(const Leaf& leaf, uint32_t i) { return member_of(stored_at(leaf, i)); }
inline int64_t deadline_at(const Leaf& leaf, uint32_t i) {
  if (!(leaf.sizes()[i] & kSpecial)) [[likely]]
    return INT64_MAX;
  return special_deadline(stored_at(leaf, i).bytes);
}

// Calls visit(i) for each element with this tag, until it returns true. Returns whether it did.
template <typename Visit>
inline bool visit_tag(const Leaf& leaf, uint8_t tag, Visit visit) {
  for (uint32_t first = 0; first < leaf.count; first += 16) {
    uint32_t equal = simd::matches(leaf.tags() + first, tag);
    if (leaf.count - first < 16) equal &= (1u << (leaf.count - first)) - 1;
    for (; equal != 0; equal &= equal - 1) {
      if (visit(first + static_cast<uint32_t>(__builtin_ctz(equal)))) return true;
    }
  }
  return false;
}

// Inserts an element at index i.
// REQUIRES: free_bytes() >= kElementBytes + stored.bytes.size(), and `stored` does not point into
// this leaf.
void insert_at(Leaf& leaf, uint32_t i, double score, uint8_t tag, const Stored& stored);
void erase_range(Leaf& leaf, uint32_t first, uint32_t end);
// Appends the elements [first, end) of `from` to `to`. REQUIRES: `to` has room for them.
void append_range(Leaf& to, const Leaf& from, uint32_t first, uint32_t end);
// Returns how many bytes the elements [first, end) take.
size_t range_bytes(const Leaf& leaf, uint32_t first, uint32_t end);
// Copies a leaf into the uninitialized block `to`, which has `capacity` bytes.
void copy_leaf(Leaf* to, const Leaf& from, size_t capacity);
int64_t deadline_min(const Leaf& leaf);  // computes the exact earliest expiry time in the leaf

}  // namespace cobnut::zset
