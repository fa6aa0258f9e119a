// The elements that a command computes, such as a union. They are gathered in an array and sorted
// once. If they are stored, the sorted set is built in its final encoding, in one pass.
//
// Cost: 24 bytes an element, and a copy of each short member. It lives for one command.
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
  // A short member is copied, since it may be an integer's digits in a buffer. A longer one must
  // stay where it is while the elements are used. REQUIRES: it is new, and the score is a number.
  void add(Bytes member, double score) {
    elements_.push_back({member.size() <= kIntTextMax ? copies_.add(member) : member, score});
  }
  size_t size() const { return elements_.size(); }
  Element& operator[](size_t index) { return elements_[index]; }

  std::span<const Element> sorted();  // by score, then by member
  // The sorted set as Keyspace::put() takes it. A listpack is written to `pack`. A collection
  // belongs to the caller. REQUIRES: size() > 0.
  Value build(CollectionHeap& heap, const ZsetLimits& limits, std::string* pack);

 private:
  std::vector<Element> elements_;
  TextCopies copies_;
};

}  // namespace cobnut
