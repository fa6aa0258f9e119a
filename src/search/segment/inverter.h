// Collects the terms of some documents, and turns them into the dictionary of their segment.
// Owner: one thread. Cost: a hash lookup for each occurrence, and one sort of the distinct terms.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "search/segment/segment.h"

namespace cobnut::search {

class Inverter {
 public:
  Inverter(const SegmentLayout& layout, Budget& budget);

  // Documents ascend, and so do the positions in each. Only words have a field and a position.
  void add(TermSpace space, Bytes text, DocId doc_id, FieldNumber field = 0, uint32_t position = 0);
  Terms finish(std::span<Norms> norms);  // also sets each `frequency_max`

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  struct Term {
    uint64_t head;
    uint32_t offset, size;  // where the term's text lies in texts_
    uint32_t hash;
    uint32_t first, last;  // indexes into occurrences_
  };
  struct Occurrence {
    DocId doc_id;
    uint32_t position;
    uint32_t next;  // the next occurrence of the same term
    FieldNumber field;
  };

  Bytes text_of(const Term& term) const { return {texts_.data() + term.offset, term.size}; }
  uint32_t& slot_for(Bytes text, uint32_t hash);
  void grow_table();
  void write_tag(const Term& term, TermsWriter& writer);
  void write_word(const Term& term, TermsWriter& writer, std::span<Norms> norms);

  const SegmentLayout& layout_;
  Budget& budget_;
  std::string texts_;
  std::vector<Term> terms_;
  std::vector<Occurrence> occurrences_;
  std::vector<uint32_t> table_;  // indexes into terms_; its size is a power of two
};

}  // namespace cobnut::search
