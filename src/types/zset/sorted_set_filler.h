// Bulk-loads an empty SortedSet from elements in descending order, as DUMP writes them. It builds
// full leaves from the last to the first, without searching or moving anything, and allocates the
// index at its final size. From the first element that is out of order or too long to be stored
// inline, it falls back to ordinary inserts.
//
// A duplicate member is detected, but possibly only later, when its leaf is built.
// Owner: the thread that owns the set.
#pragma once

#include "types/zset/sorted_set.h"

namespace cobnut {

class SortedSet::Filler {
 public:
  // Allocates the index for about `elements` elements, so the caller must bound that number.
  Filler(SortedSet& set, size_t elements) : set_(set) { set.index_.prepare(elements); }
  Filler(const Filler&) = delete;
  Filler& operator=(const Filler&) = delete;

  // Adds an element. Returns false if a duplicate member was detected, and the set must then be
  // discarded. REQUIRES: the score is not NaN.
  bool add(Bytes member, double score);
  // Moves the buffered elements into the set. Returns false for a duplicate member, as add() does.
  bool finish();

 private:
  static constexpr uint32_t kCountMax = zset::IndexOwner::kLeafElementsMax;
  static constexpr size_t kLeafBytesMax = 2048;

  bool continues(Bytes member, double score) const;
  bool insert(uint64_t hash, Bytes member, double score);
  bool flush();
  bool insert_each();
  zset::Leaf* make_leaf();
  bool is_there(const zset::Leaf& leaf, uint32_t i, Bytes member) const;
  // Returns the index of the first buffered element. Buffered elements fill the arrays from the
  // back, so they are in ascending order.
  uint32_t first() const { return kCountMax - count_; }
  const char* members() const { return members_ + kLeafBytesMax - stored_; }
  Bytes last() const { return {members(), sizes_[first()]}; }  // the member added most recently

  SortedSet& set_;
  bool descending_ = true;  // all elements so far were descending, and short enough to be inline
  uint32_t count_ = 0;      // number of elements buffered for the next leaf
  size_t stored_ = 0;       // total size of the buffered members in bytes
  double scores_[kCountMax];
  uint64_t hashes_[kCountMax];
  uint8_t tags_[kCountMax];
  uint8_t sizes_[kCountMax];
  char members_[kLeafBytesMax];
};

}  // namespace cobnut
