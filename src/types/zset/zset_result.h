// Collects the result of a command such as ZUNION. The elements are gathered in an array and sorted
// once. If they are stored, the sorted set is built in its final encoding, in one pass.
//
// Cost: 24 bytes per element, plus a copy of each short member. The object lives for one command.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/text_copies.h"
#include "types/zset/zset.h"

namespace cobnut {

class ZsetResult {
 public:
  struct Element {
    Bytes member;
    double score;
  };

  void reserve(size_t elements) { elements_.reserve(elements); }
  // Adds an element. A short member is copied, since it may be an integer's digits in a temporary
  // buffer. A longer member must stay valid while the elements are used.
  // REQUIRES: the member is new, and the score is not NaN.
  void add(Bytes member, double score) {
    elements_.push_back({member.size() <= kIntTextMax ? copies_.add(member) : member, score});
  }
  size_t size() const { return elements_.size(); }
  Element& operator[](size_t index) { return elements_[index]; }

  std::span<const Element> sorted();  // sorts by score, then by member
  // Returns the sorted set for Keyspace::put(). A small set is written to `pack` as a listpack. A
  // large set is a new collection, which the caller owns. REQUIRES: size() > 0.
  Value build(CollectionHeap& heap, const ZsetLimits& limits, std::string* pack);

 private:
  std::vector<Element> elements_;
  TextCopies copies_;
};

}  // namespace cobnut
