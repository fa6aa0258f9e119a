// One suggestion of FT.SUGADD, and how it ranks as the completion of a prefix.
#pragma once

#include <algorithm>
#include <array>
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
inline float rank_of(double score, size_t length, size_t typed) {
  const auto divisor = static_cast<double>(1 + length - std::min(typed, length));
  return static_cast<float>(score / std::sqrt(divisor));
}

// The suggestions that rank best among some, for each prefix from kTypedMin to `until` characters.
// The ranks of two suggestions cross at most once as the prefix grows. So there are few of them.
struct Leaders {
  static constexpr size_t kTypedMin = 8, kCount = 3;

  // A place that is not needed repeats the one before it.
  std::array<float, kCount> scores = {};
  std::array<uint16_t, kCount> lengths = {};
  uint16_t until = 0;  // at most the shortest length. It is less if more leaders would be needed

  static Leaders of(const Suggestion& one) {
    return {{one.score, one.score, one.score}, {one.length, one.length, one.length}, one.length};
  }
  void add(const Leaders& other);
  float best_rank(size_t typed) const;  // REQUIRES: kTypedMin <= typed <= until
};

// Summarizes some suggestions, so that a search can tell the best rank that any of them may have.
// The best score alone is a poor bound if the high scores belong to long texts. So a summary has
// the exact rank for each short prefix, where many suggestions match, and Leaders for
// longer ones.
struct Summary {
  static constexpr size_t kTypedMax = Leaders::kTypedMin - 1;  // characters

  std::array<float, kTypedMax + 1> best_ranks = {};  // by the length of the prefix
  float best_score = 0;
  uint16_t shortest = 0, longest = 0;
  Leaders leaders = {};

  static Summary of(const Suggestion& one) {
    Summary summary{.best_score = one.score,
                    .shortest = one.length,
                    .longest = one.length,
                    .leaders = Leaders::of(one)};
    for (size_t typed = 0; typed <= kTypedMax; typed++)
      summary.best_ranks[typed] = rank_of(one.score, one.length, typed);
    return summary;
  }
  void add(const Summary& other) {
    for (size_t typed = 0; typed <= kTypedMax; typed++)
      best_ranks[typed] = std::max(best_ranks[typed], other.best_ranks[typed]);
    best_score = std::max(best_score, other.best_score);
    shortest = std::min(shortest, other.shortest);
    longest = std::max(longest, other.longest);
    leaders.add(other.leaders);
  }

  // Beyond the leaders, it returns the lower of two upper bounds. The bound by score is exact if
  // all scores are equal. The other one scales the last exact rank by what the shortest text gains,
  // since no text gains more from further characters.
  float best_rank(size_t typed) const {
    if (typed <= kTypedMax) return best_ranks[typed];
    if (typed <= leaders.until) return leaders.best_rank(typed);
    if (best_score <= 0) return rank_of(best_score, longest, typed);
    constexpr double kRoundUp = 1 + 0x1p-22;  // two units in the last place of a float
    const size_t length = std::max<size_t>(shortest, typed);
    const double score = std::max(best_ranks[kTypedMax] * kRoundUp, 0x1p-125) *
                         std::sqrt(static_cast<double>(1 + length - kTypedMax));
    return std::min(rank_of(best_score, shortest, typed), rank_of(score, length, typed));
  }
};

}  // namespace cobnut::suggestion
