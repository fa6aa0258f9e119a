// Finds the words of a text that a query asks for. It cuts the text into words as the index does.
//
// As in Redis, a word of a phrase is marked wherever it stands. A word of CJK characters is marked
// only where all of them stand together. Negated words are not marked.
//
// Owner: the query's thread. Cost: a lookup for each word, and a test for each word and pattern.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/query/query.h"

namespace cobnut::search {

class Tokenizer;

struct TextRange {
  size_t begin = 0, end = 0;  // in bytes

  Bytes of(Bytes text) const { return text.substr(begin, end - begin); }
};

struct Mark : TextRange {
  uint64_t operands = 0;  // a bit for each operand of an intersection that matches here, modulo 64
};

class Marker {
 public:
  // The arguments must outlive the marker.
  Marker(const QueryNode& root, const Definition& definition, Budget& budget);

  // `text` is a value of these fields. The result is valid until the next call.
  // ENSURES: the marks ascend, do not touch, and begin and end at grapheme boundaries.
  std::span<const Mark> marks(Bytes text, std::span<const FieldNumber> fields, Language language);

 private:
  struct Wanted {
    const QueryNode* node;
    uint64_t operand;
    std::string cjk_word = {};  // It is listed under its first character.
  };

  void collect(const QueryNode& node, bool is_negated, uint64_t operand);
  void collect_phrase(const QueryNode& phrase, uint64_t operand);
  void want(const QueryNode& node, Bytes term, uint64_t operand);
  bool searches_here(const Wanted& wanted) const;

  void mark_terms(const Tokenizer& words, TextRange word);
  void mark_patterns(Bytes term, TextRange word);
  bool mark_affix(const Wanted& wanted, TextRange word);
  void add(TextRange range, uint64_t operand);
  void join_marks();

  const Definition& definition_;
  Budget& budget_;
  Reservation memory_;
  std::multimap<std::string, Wanted, std::less<>> terms_;
  std::vector<Wanted> patterns_;
  int operands_ = 0;
  bool wants_stems_ = false;

  // -- the current call of marks()
  Bytes text_;
  std::span<const FieldNumber> fields_;
  std::vector<Mark> marks_;
};

}  // namespace cobnut::search
