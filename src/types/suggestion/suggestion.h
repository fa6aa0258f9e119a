// One suggestion of FT.SUGADD, and how it ranks as the completion of a prefix.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "types/string/letter_case.h"

namespace cobnut::suggestion {

// Case folding makes a text at most three times as long, so the size of a key fits 16 bits.
constexpr size_t kTextBytesMax = 16 << 10;
constexpr size_t kPayloadBytesMax = UINT32_MAX;
constexpr bool is_within_limits(Bytes text, Bytes payload) {
  return text.size() <= kTextBytesMax && payload.size() <= kPayloadBytesMax;
}

// The head of a block. The key, the text and the payload follow it. The key is the text after case
// folding. The text is left out if it equals the key.
struct Suggestion {
  float score;  // never NaN
  uint32_t payload_bytes;
  uint16_t key_bytes;
  uint16_t text_bytes;
  uint16_t length;  // the number of characters in the key

  Bytes key() const { return {reinterpret_cast<const char*>(this + 1), key_bytes}; }
  Bytes text() const { return text_bytes == 0 ? key() : Bytes(key().end(), text_bytes); }
  Bytes payload() const { return {key().end() + text_bytes, payload_bytes}; }
  size_t block_bytes() const { return sizeof *this + key_bytes + text_bytes + payload_bytes; }
};
static_assert(sizeof(Suggestion) == 16);

inline std::string key_of(Bytes text) { return case_folded(lowered(text)); }

constexpr bool continues_character(char byte) { return (byte & 0xc0) == 0x80; }
inline size_t length_of(Bytes text) {
  return text.size() - static_cast<size_t>(std::ranges::count_if(text, continues_character));
}

// Returns the rank of a suggestion for a prefix of `typed` characters. As in Redis, the score is
// divided by the square root of 1 + the number of characters that remain to be typed.
inline double rank_of(double score, size_t length, size_t typed) {
  return score / std::sqrt(static_cast<double>(1 + length - std::min(typed, length)));
}

// Summarizes some suggestions, so that a search can tell the best rank that any of them may have.
struct Summary {
  float best_score = -INFINITY;
  float best_density = -INFINITY;  // the highest score / sqrt(length), rounded up
  uint16_t shortest = UINT16_MAX, longest = 0;

  static Summary of(const Suggestion& one) {
    constexpr double kRoundUp = 1 + 0x1p-22;  // two units in the last place of a float
    const double density = std::max(rank_of(one.score, one.length, 1) * kRoundUp, 0x1p-126);
    return {one.score, static_cast<float>(density), one.length, one.length};
  }
  void add(const Summary& other) {
    best_score = std::max(best_score, other.best_score);
    best_density = std::max(best_density, other.best_density);
    shortest = std::min(shortest, other.shortest);
    longest = std::max(longest, other.longest);
  }

  // Returns the lower of two upper bounds. The bound by score is exact if all scores are equal. The
  // bound by density stays close if the high scores belong to long texts. It holds because
  // sqrt(length) * rank_of(1, length, typed) falls with the length, from `typed` characters on.
  double best_rank(size_t typed) const {
    if (best_score <= 0) return rank_of(best_score, longest, typed);
    const size_t length = std::max<size_t>({shortest, typed, 1});
    const double by_density = rank_of(best_density * std::sqrt(static_cast<double>(length)), length,
                                      std::max<size_t>(typed, 1));
    return std::min(rank_of(best_score, shortest, typed), by_density);
  }
};

}  // namespace cobnut::suggestion
