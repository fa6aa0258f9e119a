// Finds the best completions of a prefix, as FT.SUGGET does.
//
// The search is best-first. It opens the subtree that may hold the best rank, until that is a
// single suggestion. So it opens about one node of each level for each result, however many
// suggestions match. Equal ranks come in the order of the dictionary.
//
// Any number of threads may search one dictionary.
#pragma once

#include <cstddef>
#include <vector>

#include "base/bytes.h"
#include "types/suggestion/dictionary.h"

namespace cobnut::suggestion {

// A suggestion that equals the prefix has this rank, as in Redis.
constexpr float kExactRank = 0x1p31F;
// A typo divides a positive rank by e squared, and multiplies a negative one.
constexpr double kTypoPenalty = 7.38905609893065;
// A fuzzy search tries at most this many characters as corrections, over all places in the prefix.
// Each costs some lookups. The places at the end come first, since they have the fewest characters.
constexpr size_t kCorrectionsMax = 4096;
// A longer prefix must match without a typo, because each lookup compares all of it.
constexpr size_t kFuzzyPrefixBytesMax = 256;

struct RankedSuggestion {
  const Suggestion* suggestion;
  float rank;
};

// The suggestions that match a prefix. It is valid until the dictionary changes.
class Matches {
 public:
  // With `is_fuzzy`, one character of the prefix may be wrong, missing or superfluous.
  Matches(const Dictionary& dictionary, Bytes prefix, bool is_fuzzy);

  size_t size() const;
  std::vector<RankedSuggestion> best(size_t count) const;  // The best completion comes first.

 private:
  enum class Kind { kExact, kPrefix, kTypo };
  struct Range {
    size_t begin, end;  // positions in the dictionary
    Kind kind;
  };
  struct Candidate;

  Range range_of(Bytes prefix, Kind kind) const;
  std::vector<Range> corrected_ranges(Bytes prefix) const;
  void add_outside(std::vector<Range> ranges, Range taken);
  static float adjusted(double rank, Kind kind);

  const Dictionary& dictionary_;
  size_t typed_ = 0;           // the number of characters in the prefix
  std::vector<Range> ranges_;  // None is empty, and none overlaps another.
};

}  // namespace cobnut::suggestion
