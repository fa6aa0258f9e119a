// Turns the value of a TEXT or TAG field into the terms that the index keeps.
//
//   for (Tokenizer words(text, field, stop_words, language); words.next();) add(words.word());
//
// A term is valid until the next call of next(). The arguments must outlive the object.
// Owner: one thread, which may rest between two calls. The cost is linear in the value.
#pragma once

#include <string>

#include "base/bytes.h"
#include "search/schema/definition.h"
#include "search/text/stemmer.h"

namespace cobnut::search {

// Words come lowered and unescaped. Stop words are left out, and take no position. With
// INDEXEMPTY, an empty text has one word, which is empty.
class Tokenizer {
 public:
  Tokenizer(Bytes text, const Field& field, const StopWords& stop_words, Language language);

  bool next();
  Bytes word() const { return word_; }
  // kStemMark and the stem: a second term at the word's position. Empty: there is none.
  Bytes stem() const { return stem_; }

 private:
  void take_word();
  void find_stem();

  Bytes rest_, word_;
  std::string buffer_, stem_;
  const StopWords& stop_words_;
  Language language_;
  bool stems_, owes_empty_word_;
};

// Tags come trimmed, and lowered unless the field is CASESENSITIVE. Empty tags come only with
// INDEXEMPTY. A tag may come twice.
class TagSplitter {
 public:
  TagSplitter(Bytes value, const Field& field) : rest_(value), field_(field) {}

  bool next();
  Bytes tag() const { return tag_; }

 private:
  Bytes rest_, tag_;
  std::string buffer_;
  const Field& field_;
  bool ended_ = false;
};

}  // namespace cobnut::search
