// The documents of one term in one segment, in ascending order.
//
//   list     count, a skip entry for each 128 postings after the first 128, the postings
//   posting  of a tag: the gap to the previous document
//            of a word: twice that gap, and its one occurrence
//                       or twice that gap plus 1, the size of its occurrences, and these
//
// All numbers but those of skip entries are varints. layout.h says what an occurrence holds.
// Cost: a byte for each document of a frequent tag, and two or three for a word.
#pragma once

#include <cstdint>
#include <string>

#include "search/segment/encoding.h"

namespace cobnut::search {

struct SkipEntry {
  static constexpr uint32_t kPostings = 128;

  DocId previous;   // the last document before the block
  uint32_t offset;  // where the block begins, counted from the first posting
};

class PostingsWriter {
 public:
  void add(DocId doc_id, Bytes occurrences);  // a tag has no occurrences
  uint32_t count() const { return count_; }
  void move_to(std::string& out);  // Appends the list as put_sized() does, and begins the next.

 private:
  std::string skips_, postings_;
  uint32_t count_ = 0;
  DocId last_ = 0;
};

// It begins at the first posting.
class PostingsReader {
 public:
  PostingsReader(Bytes list, bool has_occurrences)
      : skips_(list.data()),
        count_(static_cast<uint32_t>(take_varint(skips_))),
        has_occurrences_(has_occurrences),
        at_(first_posting()) {
    next();
  }

  uint32_t count() const { return count_; }
  bool ended() const { return doc_id_ == kNoDocId; }
  DocId doc_id() const { return doc_id_; }
  Bytes occurrences() const { return {occurrences_, at_}; }

  void next() {
    if (taken_ == count_) {
      doc_id_ = kNoDocId;
      return;
    }
    taken_++;
    const auto head = static_cast<uint32_t>(take_varint(at_));
    occurrences_ = at_;
    doc_id_ += has_occurrences_ ? head / 2 : head;
    if (!has_occurrences_) return;
    if (head % 2 == 0) {
      take_varint(at_);
    } else {
      occurrences_ = take_sized(at_).data();
    }
  }

  // Moves on to the first document from `target` on. Returns how many postings it has decoded.
  size_t seek(DocId target) {
    if (target > doc_id_ && target - doc_id_ > SkipEntry::kPostings) skip_towards(target);
    const uint32_t before = taken_;
    while (doc_id_ < target) next();
    return taken_ - before;
  }

 private:
  uint32_t skip_count() const { return (count_ - 1) / SkipEntry::kPostings; }
  const char* first_posting() const { return skips_ + skip_count() * sizeof(SkipEntry); }
  void skip_towards(DocId target);

  const char* skips_;
  uint32_t count_, taken_ = 0;
  DocId doc_id_ = 0;
  bool has_occurrences_;
  const char* at_;
  const char* occurrences_ = nullptr;
};

}  // namespace cobnut::search
