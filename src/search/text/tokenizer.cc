#include "search/text/tokenizer.h"

#include <algorithm>
#include <utility>

#include "base/quoting.h"
#include "search/text/characters.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr size_t kStemmedBytesMin = 4;  // Redis's MINSTEMLEN

bool may_have_case(Bytes text) {
  return std::any_of(text.begin(), text.end(),
                     [](char byte) { return is_upper(byte) || !is_ascii(byte); });
}

std::string folded_if_different(Bytes lowered_text) {
  std::string text = case_folded(lowered_text);
  if (text == lowered_text) text.clear();
  return text;
}

CharacterClass first_class(Bytes text) { return class_of_character(take_character(text)); }

// Takes the leading characters that have one class. REQUIRES: `text` is not empty.
Bytes take_run(Bytes& text) {
  const Bytes whole = text;
  const CharacterClass kind = class_of_character(take_character(text));
  for (Bytes rest = text; !rest.empty() && class_of_character(take_character(rest)) == kind;)
    text = rest;
  return whole.substr(0, whole.size() - text.size());
}

}  // namespace

bool is_compound(Bytes word) {
  if (is_all_ascii(word)) return false;
  const Bytes run = take_run(word);
  const CharacterClass kind = first_class(run);
  return !word.empty() || kind == CharacterClass::kSeparator ||
         (kind == CharacterClass::kCjk && count_characters(run) > 1);
}

Tokenizer::Tokenizer(Bytes text, const Field& field, const StopWords& stop_words, Language language)
    : rest_(text),
      stop_words_(stop_words),
      language_(language),
      stems_(!field.no_stem),
      owes_empty_word_(text.empty() && field.index_empty) {}

bool Tokenizer::next() {
  variant_.clear();
  if (!part_.empty()) {
    take_part();
    return true;
  }
  role_ = Role::kWord;
  while (!rest_.empty()) {
    if (!is_word_byte(rest_[0]) && !starts_with_escape(rest_)) {
      rest_.remove_prefix(1);
      continue;
    }
    const bool has_unicode = take_word();
    if (stop_words_.contains(word_) && !keeps_stop_words_) continue;
    find_stem();
    if (!has_unicode) return true;
    fold();
    if (is_compound(word_)) {
      later_parts_ = word_;
      find_part();
      role_ = part_.empty() ? Role::kFiller : Role::kCompound;
    }
    return true;
  }
  word_ = "";
  return std::exchange(owes_empty_word_, false);
}

// Most words are plain, and need no copy. True: the word has more than ASCII.
bool Tokenizer::take_word() {
  size_t plain = 0;
  while (plain < rest_.size() && is_plain(rest_[plain])) ++plain;
  word_ = spelling_ = rest_.substr(0, plain + word_size(rest_.substr(plain)));
  rest_.remove_prefix(word_.size());
  if (word_.size() == plain) return false;
  buffer_.clear();
  append_lowered(buffer_, word_);
  if (word_.find('\\') != Bytes::npos) buffer_ = unescaped(buffer_);
  word_ = buffer_;
  return !is_all_ascii(word_);
}

// Sets part_ to the next run of letters or CJK characters, if there is one.
void Tokenizer::find_part() {
  while (part_.empty() && !later_parts_.empty()) {
    const Bytes run = take_run(later_parts_);
    if (first_class(run) != CharacterClass::kSeparator && !stop_words_.contains(run)) part_ = run;
  }
}

void Tokenizer::take_part() {
  role_ = role_ == Role::kCompound ? Role::kWord : Role::kJoined;
  const Bytes run = part_;
  const bool is_cjk = class_of_character(take_character(part_)) == CharacterClass::kCjk;
  if (!is_cjk) part_ = {};
  word_ = run.substr(0, run.size() - part_.size());
  find_stem();
  has_pair_ = !part_.empty();
  if (has_pair_) {
    Bytes after_pair = part_;
    take_character(after_pair);
    variant_ = run.substr(0, run.size() - after_pair.size());
  } else {
    fold();
    find_part();
  }
}

// Stemmers need the letters that folding replaces, so they get the lowered word.
void Tokenizer::fold() {
  variant_ = folded_if_different(word_);
  stem_ = case_folded(stem_);
}

void Tokenizer::find_stem() {
  stem_.clear();
  if (!stems_ || word_.size() < kStemmedBytesMin) return;
  stem_ += kStemMark;
  append_stem(stem_, word_, language_);
  if (same_bytes(Bytes(stem_).substr(1), word_)) stem_.clear();
}

bool TagSplitter::next() {
  variant_.clear();
  while (!ended_) {
    const size_t end = separator_ == 0 ? Bytes::npos : rest_.find(separator_);
    tag_ = trimmed(rest_.substr(0, end));
    ended_ = end == Bytes::npos;
    if (!ended_) rest_.remove_prefix(end + 1);
    if (tag_.empty() && !field_.index_empty) continue;
    if (!field_.case_sensitive && may_have_case(tag_)) {
      buffer_.clear();
      append_lowered(buffer_, tag_);
      tag_ = buffer_;
      if (!is_all_ascii(tag_)) variant_ = folded_if_different(tag_);
    }
    return true;
  }
  return false;
}

}  // namespace cobnut::search
