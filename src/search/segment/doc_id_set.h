// Some of the documents of one segment. Owner: one thread. Cost: a bit for each of its documents.
#pragma once

#include <bit>
#include <cstdint>
#include <vector>

#include "search/segment/encoding.h"

namespace cobnut::search {

class OrdinalSet {
 public:
  explicit OrdinalSet(Ordinal size) : words_(size / 64 + 1) {}

  void add(Ordinal ordinal) { words_[ordinal / 64] |= uint64_t{1} << ordinal % 64; }
  bool contains(Ordinal ordinal) const { return (words_[ordinal / 64] >> ordinal % 64 & 1) != 0; }

  // The first member from `target` on, or kNoOrdinal. REQUIRES: target <= size
  Ordinal seek(Ordinal target) const {
    size_t at = target / 64;
    uint64_t word = words_[at] & ~uint64_t{0} << target % 64;
    while (word == 0) {
      if (++at == words_.size()) return kNoOrdinal;
      word = words_[at];
    }
    return static_cast<Ordinal>(at * 64) + static_cast<Ordinal>(std::countr_zero(word));
  }

 private:
  std::vector<uint64_t> words_;
};

}  // namespace cobnut::search
