// A test of one term: a prefix, a suffix, an infix, a wildcard pattern, or a Levenshtein distance.
// Plain data; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "search/budget.h"

namespace cobnut::search {

struct TermPattern {
  enum class Kind : uint8_t {
    kPrefix,
    kSuffix,
    kInfix,
    kWildcard,  // `*` is any characters, `?` is one, and a backslash escapes
    kFuzzy,     // at most `distance` characters are inserted, removed or replaced
  };
  static constexpr uint8_t kDistanceMax = 3;

  Kind kind = Kind::kPrefix;
  uint8_t distance = 0;
  std::string text;

  Bytes prefix() const;  // Every term that matches begins with it. It may be empty.
  bool matches(Bytes term, Budget& budget) const;
};

}  // namespace cobnut::search
