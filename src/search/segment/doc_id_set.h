// Some of the documents of one segment. Owner: one thread. Cost: a bit for each of its documents.
#pragma once

#include <bit>
#include <cstdint>
#include <vector>

#include "search/segment/encoding.h"

namespace cobnut::search {

class DocIdSet {
 public:
  explicit DocIdSet(DocId size) : words_(size / 64 + 1) {}

  void add(DocId doc_id) { words_[doc_id / 64] |= uint64_t{1} << doc_id % 64; }
  bool contains(DocId doc_id) const { return (words_[doc_id / 64] >> doc_id % 64 & 1) != 0; }

  // The first member from `target` on, or kNoDocId. REQUIRES: target <= size
  DocId seek(DocId target) const {
    size_t at = target / 64;
    uint64_t word = words_[at] & ~uint64_t{0} << target % 64;
    while (word == 0) {
      if (++at == words_.size()) return kNoDocId;
      word = words_[at];
    }
    return static_cast<DocId>(at * 64) + static_cast<DocId>(std::countr_zero(word));
  }

 private:
  std::vector<uint64_t> words_;
};

}  // namespace cobnut::search
