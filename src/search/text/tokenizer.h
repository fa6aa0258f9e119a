// Turns the value of a TEXT or TAG field into the terms that the index keeps.
//
//   for (Tokenizer words(text, field, stop_words, language); words.next();) add(words.word());
//
// A term is valid until the next call of next(). The arguments must outlive the object.
// Owner: one thread, which may yield between two calls. The cost is linear in the value.
#pragma once

#include <string>

#include "base/bytes.h"
#include "search/schema/definition.h"
#include "search/text/stemmer.h"

namespace cobnut::search {

// An index keeps the positions of Role::kJoined and Role::kFiller under these terms. Patterns pass
// over them as over stems, and no stem has capitals.
constexpr Bytes kJoinedTerm = "\1JOINED", kFillerTerm = "\1FILLER";
static_assert(kJoinedTerm[0] == kStemMark);

// Whether a word has Unicode's spaces or punctuation, or a CJK character beside any other.
bool is_compound(Bytes word);

// Words come lowered and unescaped. Stop words are left out, and take no position. With
// INDEXEMPTY, an empty text has one word, which is empty.
//
// Only ASCII ends a word, as in Redis. A compound comes whole, and then its parts follow: `dog’s`,
// `dog`, `s`. Each CJK character is a part.
class Tokenizer {
 public:
  enum class Role : uint8_t {
    kWord,      // also the first part of a compound
    kJoined,    // a later part
    kCompound,  // it shares the position of its first part
    kFiller,    // a compound without parts, such as a dash, or a stop word in curly quotes
  };

  Tokenizer(Bytes text, const Field& field, const StopWords& stop_words, Language language);
  void keep_stop_words() { keeps_stop_words_ = true; }  // except for those within compounds

  bool next();
  Role role() const { return role_; }
  Bytes word() const { return word_; }          // A part lies within the word() of its compound.
  Bytes spelling() const { return spelling_; }  // the word in the text; for a part, its compound
  // -- further terms at the word's position. Empty: there is none
  Bytes stem() const { return stem_; }  // kStemMark and the folded stem
  // The folded word if that differs, or a CJK character together with the next one.
  Bytes variant() const { return variant_; }
  bool has_pair() const { return has_pair_; }  // variant() is of the second kind

 private:
  bool take_word();
  void find_part();
  void take_part();
  void find_stem();
  void fold();

  Bytes rest_, word_, spelling_;
  Bytes part_, later_parts_;  // what is left of a compound, in buffer_
  std::string buffer_, stem_, variant_;
  const StopWords& stop_words_;
  Language language_;
  Role role_ = Role::kWord;
  bool stems_, owes_empty_word_, keeps_stop_words_ = false, has_pair_ = false;
};

// Tags come trimmed, and lowered unless the field is CASESENSITIVE. Empty tags come only with
// INDEXEMPTY. A tag may come twice.
class TagSplitter {
 public:
  TagSplitter(Bytes value, const Field& field, bool is_one_tag = false)
      : rest_(value), field_(field), separator_(is_one_tag ? '\0' : field.separator) {}

  bool next();
  Bytes tag() const { return tag_; }
  Bytes variant() const { return variant_; }  // the folded tag. Empty: it does not differ

 private:
  Bytes rest_, tag_;
  std::string buffer_, variant_;
  const Field& field_;
  const char separator_;
  bool ended_ = false;
};

}  // namespace cobnut::search
