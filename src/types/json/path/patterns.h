// The regular expressions of one walk along a path. The Work pays for compiling and for matching.
// Cost: at most 1 MiB for each of the last 8.
#pragma once

#include <memory>
#include <vector>

#include "types/json/path/path.h"
#include "types/json/path/pattern_syntax.h"

namespace re2 {
class RE2;
}

namespace cobnut::json {

class Patterns {
 public:
  explicit Patterns(Work& work) : work_(work) {}

  // `how` is kMatch or kSearch with a pattern by RFC 9485, or kPattern. An invalid pattern matches
  // nothing.
  bool matches(FilterExpression::Kind how, Bytes pattern, Bytes text);

 private:
  struct Compiled {
    FilterExpression::Kind how;
    Bytes pattern;
    UnicodeZones zones = 0;  // it is right for texts within these. 0: for all
    PatternCost cost = {};
    std::shared_ptr<const re2::RE2> program = {};  // nullptr: it is invalid
  };
  const Compiled& compiled_for(FilterExpression::Kind how, Bytes pattern, Bytes text);
  Compiled compile(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones);

  Work& work_;
  std::vector<Compiled> compiled_;
};

}  // namespace cobnut::json
