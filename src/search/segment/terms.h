// The dictionary of a segment: its terms in ascending order, each followed by its postings.
//
// A term leaves out the prefix that it shares with the one before, except at the start of a block
// of 8. A hash table leads from a term to its block. So a segment that lacks a term mostly says so
// after one cache miss.
//
// Immutable; any thread. Cost: about 9 bytes a term, beside its suffix and its postings.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <vector>

#include "search/schema/definition.h"
#include "search/segment/postings.h"

namespace cobnut::search {

// Each term begins with two bytes that say what it is.
class TermSpace {
 public:
  static constexpr size_t kBytes = 2;

  // The words of all TEXT fields, with their stems.
  static TermSpace words() { return TermSpace(0); }
  static TermSpace failed() { return TermSpace(1); }
  static TermSpace tags(FieldNumber field) { return TermSpace(2 + 2 * field); }
  static TermSpace missing(FieldNumber field) { return TermSpace(3 + 2 * field); }
  // The folded forms of tags stand apart, since FT.TAGVALS does not list them.
  static TermSpace tag_variants(FieldNumber field) { return TermSpace(kTagVariants + field); }
  static bool is_tag_variant(Bytes term) { return term[0] >= kTagVariants >> 8; }
  static bool is_word(Bytes term) { return term[0] == 0 && term[1] == 0; }

  Bytes prefix() const { return {prefix_, kBytes}; }
  std::string term(Bytes text) const {
    std::string term(prefix());
    term += text;
    return term;
  }

 private:
  static constexpr int kTagVariants = 4 * Definition::kFieldsMax;

  explicit TermSpace(int number)
      : prefix_{static_cast<char>(number >> 8), static_cast<char>(number)} {}

  char prefix_[kBytes];
};

class Terms {
 public:
  // `hash` is the term's keyed_hash().
  void prefetch_for(uint64_t hash) const;
  Bytes find(Bytes term, uint64_t hash) const;  // its postings; empty: there are none

  bool has_tag_variants() const { return has_tag_variants_; }
  uint32_t words() const { return words_; }
  uint32_t postings() const { return postings_; }
  size_t bytes() const { return heap_bytes(entries_) + heap_bytes(blocks_) + heap_bytes(table_); }

 private:
  friend class TermsReader;
  friend class TermsWriter;

  size_t home_of(uint64_t hash) const { return (hash >> 32) * table_.size() >> 32; }
  size_t after(size_t slot) const { return slot + 1 == table_.size() ? 0 : slot + 1; }
  Bytes find_in_block(size_t block, Bytes term) const;

  std::string entries_;           // each: the size of the shared prefix, the suffix, the postings
  std::vector<uint32_t> blocks_;  // offsets into entries_
  std::vector<uint32_t> table_;   // a block's number plus 1, and 8 bits of the hash; 0: free
  uint32_t words_ = 0, postings_ = 0;
  bool has_tag_variants_ = false;
};

// Reads the terms that begin with `prefix`, which must outlive it. It begins at the first.
class TermsReader {
 public:
  explicit TermsReader(const Terms& terms, Bytes prefix = {});

  bool ended() const { return postings_.empty(); }
  Bytes term() const { return {buffer_.data(), size_}; }
  Bytes postings() const { return postings_; }
  void next();

 private:
  void take_entry();
  void end_beyond_prefix();

  const char *at_, *end_;
  Bytes prefix_, postings_;
  std::string buffer_;
  size_t size_ = 0;
};

class TermsWriter {
 public:
  explicit TermsWriter(size_t bytes_expected);

  // Terms ascend. The caller adds the postings of a term, and then ends it.
  void add_posting(DocId doc_id, Bytes occurrences) { postings_.add(doc_id, occurrences); }
  void end_term(Bytes term);  // A term without postings is left out.
  Terms finish(Budget& budget);

 private:
  Terms terms_;
  PostingsWriter postings_;
  std::string last_;
  std::vector<uint64_t> hashes_;
};

// The first 8 bytes of a term as a number. Where two differ, they compare as their terms do.
inline uint64_t head_of(Bytes term) {
  if (term.size() >= 8) return std::byteswap(load_as<uint64_t>(term.data()));
  uint64_t head = 0;
  for (const char byte : term) head = head << 8 | static_cast<uint8_t>(byte);
  return head << 8 * (8 - term.size());
}

}  // namespace cobnut::search
