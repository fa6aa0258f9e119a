#include "search/text/stop_words.h"

#include <algorithm>

#include "search/text/unicode.h"

namespace cobnut::search {
namespace {

constexpr Bytes kDefaults[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};

uint32_t bit_of(Bytes word) { return word.empty() ? 0 : uint32_t{1} << (word[0] & 31); }

}  // namespace

StopWords::StopWords() : StopWords(kDefaults) { is_default_ = true; }

StopWords::StopWords(std::span<const Bytes> words) {
  for (const Bytes word : words) words_.push_back(lowered(word));
  std::sort(words_.begin(), words_.end());
  words_.erase(std::unique(words_.begin(), words_.end()), words_.end());
  for (const std::string& word : words_) filter_[word.size() % filter_.size()] |= bit_of(word);
}

bool StopWords::contains(Bytes lowered_word) const {
  return (filter_[lowered_word.size() % filter_.size()] & bit_of(lowered_word)) != 0 &&
         std::binary_search(words_.begin(), words_.end(), lowered_word);
}

}  // namespace cobnut::search
