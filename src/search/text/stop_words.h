// The words that an index leaves out of texts and queries.
// Immutable. A small filter answers for most words, and a binary search for the rest.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::search {

class StopWords {
 public:
  static constexpr size_t kWordsMax = 1024;

  StopWords();  // Redis's 33 English words
  explicit StopWords(std::span<const Bytes> words);

  bool contains(Bytes lowered_word) const;
  bool is_default() const { return is_default_; }
  const std::vector<std::string>& words() const { return words_; }  // lowered and sorted

  bool operator==(const StopWords&) const = default;

 private:
  std::vector<std::string> words_;
  std::array<uint32_t, 32> filter_{};  // a bit for each pair of a size and a first byte
  bool is_default_ = false;
};

}  // namespace cobnut::search
