// Translates a pattern for RE2, and estimates what it may cost. Any thread.
//
//   .          in match() and search() it matches no carriage return (RFC 9485)
//   \d \s \w   after =~ they follow Unicode, as in Redis
//   x{1,2000}  is split, since RE2 repeats at most 1,000 times
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "types/json/path/path.h"
#include "types/json/path/perl_classes.h"

namespace cobnut::json {

constexpr size_t kPatternProgramBytesMax = 1 << 20;
constexpr size_t kPatternRepeatsMax = 1000;

// RE2 mostly takes one step of a DFA for each byte. But a text can make it build a new state for
// each byte, and RE2 cannot be stopped. So a match pays in advance for all places of the pattern
// at which it may stand at once. A class is one place, however many instructions it has.
struct PatternCost {
  // Literal characters alone make few states, so they weigh less than classes, groups and repeats.
  static constexpr size_t kLiteral = 1, kChoice = 8, kPerStep = 128;

  size_t steps_for(size_t bytes) const {
    return bytes *
           (1 + std::min(weight, weight - of_copies + bytes * repeats * kChoice) / kPerStep);
  }

  size_t weight = 0;
  // Of repeats like x{1,255}. A match stands at no more of their copies than the text has bytes.
  size_t repeats = 0, of_copies = 0;
};

struct TranslatedPattern {
  std::string text;
  PatternCost cost;
  size_t optional_repeats = 0;
  bool depends_on_zones = false;
  bool is_too_large = false;
  bool is_invalid = false;  // RE2 finds most mistakes by itself
};

// `how` is kMatch, kSearch or kPattern. The result is right for texts within these zones.
TranslatedPattern translate_pattern(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones);

}  // namespace cobnut::json
