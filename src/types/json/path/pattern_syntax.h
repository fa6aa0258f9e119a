// Translates a regular expression to RE2's syntax, and estimates the cost of matching it. Any
// thread may call it.
//
//   .          does not match a carriage return in match() and search() (RFC 9485)
//   \d \s \w   match Unicode characters after =~, as in Redis
//   x{1,2000}  is split, because RE2 allows at most 1,000 repeats
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "types/json/path/path.h"
#include "types/json/path/perl_classes.h"

namespace cobnut::json {

constexpr size_t kPatternProgramBytesMax = 1 << 20;
constexpr size_t kPatternRepeatsMax = 1000;

// The worst-case cost of a match. RE2 usually takes one DFA step per byte, but some texts make it
// build a new state for each byte, and it cannot be interrupted. So a match is charged in advance
// for all positions of the pattern that can be active at once. A character class counts as one
// position, however many instructions it has.
struct PatternCost {
  // Literal characters create few DFA states, so they weigh less than classes, groups and repeats.
  static constexpr size_t kLiteral = 1, kChoice = 8, kPerStep = 128;

  size_t steps_for(size_t bytes) const {
    return bytes *
           (1 + std::min(weight, weight - repeat_weight + bytes * repeats * kChoice) / kPerStep);
  }

  size_t weight = 0;
  // `repeats` counts the repeats like x{1,255}, and `repeat_weight` is the weight of their copies
  // of x. A repeat cannot have more active copies than the text has bytes.
  size_t repeats = 0, repeat_weight = 0;
};

struct TranslatedPattern {
  std::string text;
  PatternCost cost;
  size_t optional_repeats = 0;
  bool depends_on_zones = false;
  bool is_too_large = false;
  bool is_invalid = false;  // set for only some errors, since RE2 finds most itself
};

// `how` is kMatch, kSearch or kPattern. The result is correct only for texts whose characters lie
// in `zones` (perl_classes.h).
TranslatedPattern translate_pattern(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones);

}  // namespace cobnut::json
