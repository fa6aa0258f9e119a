#include "search/text/tokenizer.h"

#include <algorithm>
#include <utility>

#include "search/text/characters.h"
#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr size_t kStemmedBytesMin = 4;  // Redis's MINSTEMLEN

Bytes trimmed(Bytes text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

bool may_have_case(Bytes text) {
  return std::any_of(text.begin(), text.end(),
                     [](char byte) { return is_upper(byte) || !is_ascii(byte); });
}

}  // namespace

Tokenizer::Tokenizer(Bytes text, const Field& field, const StopWords& stop_words, Language language)
    : rest_(text),
      stop_words_(stop_words),
      language_(language),
      stems_(!field.no_stem),
      owes_empty_word_(text.empty() && field.index_empty) {}

bool Tokenizer::next() {
  while (!rest_.empty()) {
    if (!is_word_byte(rest_[0]) && !starts_with_escape(rest_)) {
      rest_.remove_prefix(1);
      continue;
    }
    take_word();
    if (stop_words_.contains(word_)) continue;
    find_stem();
    return true;
  }
  word_ = "";
  return std::exchange(owes_empty_word_, false);
}

// Most words are plain, and need no copy.
void Tokenizer::take_word() {
  size_t plain = 0;
  while (plain < rest_.size() && is_plain(rest_[plain])) ++plain;
  word_ = rest_.substr(0, plain + word_size(rest_.substr(plain)));
  rest_.remove_prefix(word_.size());
  if (word_.size() == plain) return;
  buffer_.clear();
  append_lowered(buffer_, word_);
  if (word_.find('\\') != Bytes::npos) buffer_ = unescaped(buffer_);
  word_ = buffer_;
}

void Tokenizer::find_stem() {
  stem_.clear();
  if (!stems_ || word_.size() < kStemmedBytesMin) return;
  stem_ += kStemMark;
  append_stem(stem_, word_, language_);
  if (same_bytes(Bytes(stem_).substr(1), word_)) stem_.clear();
}

bool TagSplitter::next() {
  while (!ended_) {
    const size_t end = field_.separator == 0 ? Bytes::npos : rest_.find(field_.separator);
    tag_ = trimmed(rest_.substr(0, end));
    ended_ = end == Bytes::npos;
    if (!ended_) rest_.remove_prefix(end + 1);
    if (tag_.empty() && !field_.index_empty) continue;
    if (!field_.case_sensitive && may_have_case(tag_)) {
      buffer_.clear();
      append_lowered(buffer_, tag_);
      tag_ = buffer_;
    }
    return true;
  }
  return false;
}

}  // namespace cobnut::search
