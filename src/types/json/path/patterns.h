// Compiles and caches the regular expressions of one path evaluation. Compiling and matching are
// charged to the Work. The cache holds 8 patterns of at most 1 MiB each.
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

  // Returns true if the pattern matches `text`. `how` is kMatch or kSearch for an RFC 9485 pattern,
  // or kPattern for the operator =~. An invalid pattern matches nothing.
  bool matches(FilterExpression::Kind how, Bytes pattern, Bytes text);

 private:
  struct Compiled {
    FilterExpression::Kind how;
    Bytes pattern;
    UnicodeZones zones = 0;  // zones for which the program is correct; 0 means all
    PatternCost cost = {};
    std::shared_ptr<const re2::RE2> program = {};  // nullptr if the pattern is invalid
  };
  const Compiled& compiled_for(FilterExpression::Kind how, Bytes pattern, Bytes text);
  Compiled compile(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones);

  Work& work_;
  std::vector<Compiled> compiled_;
};

}  // namespace cobnut::json
