// The syntax tree of a query, resolved against the definition of its index: fields are numbers,
// terms are as the index keeps them, parameters are put in, and stop words are gone.
//
// A word with a stem is a kOr of up to three kTerm: the word, the marked stem and the bare stem. A
// phrase is a kAnd with slop 0, in order. A compound is a kOr of the whole and its parts. A list
// of tags is a kOr. No node names a field of the wrong type, or one with NOINDEX.
// Plain data, which owns its strings.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "search/schema/definition.h"
#include "search/text/term_pattern.h"
#include "search/vector/candidates.h"

namespace cobnut::search {

// Both ends are inclusive, and may be infinite. The parser moves an exclusive end to the next
// double. `min` may exceed `max`.
struct NumberRange {
  double min = 0, max = 0;

  bool contains(double number) const { return min <= number && number <= max; }
};

struct GeoCircle {
  double longitude = 0, latitude = 0, radius_meters = 0;
};

// KNN or VECTOR_RANGE.
struct VectorQuery {
  FieldNumber field = 0;
  std::string vector;         // VectorOptions::bytes() raw bytes of the field's type
  std::string distance_name;  // by default __FIELD_score for KNN, and empty for a range
  uint64_t k = 0;             // KNN; may be 0
  double radius = 0;          // range, inclusive
  uint32_t ef_runtime = 0;    // the query's, or else the field's
  double epsilon = 0;         // the query's, or else the field's
  VectorSearch::Plan plan = VectorSearch::Plan::kCheapest;
};

// The TEXT fields that a term is looked for in, ascending and never none. Nodes share the list.
class TextFields {
 public:
  TextFields() = default;
  explicit TextFields(std::vector<FieldNumber> numbers)
      : numbers_(std::make_shared<const std::vector<FieldNumber>>(std::move(numbers))) {}

  auto begin() const { return numbers_->begin(); }
  auto end() const { return numbers_->end(); }
  size_t size() const { return numbers_->size(); }
  bool contains(FieldNumber number) const { return std::binary_search(begin(), end(), number); }

 private:
  std::shared_ptr<const std::vector<FieldNumber>> numbers_;
};

struct QueryNode {
  // Each kind uses `weight`, and the members that it names.
  enum class Kind : uint8_t {
    kNothing,
    kAll,
    kAnd,          // children, slop, in_order, is_phrase
    kOr,           // children
    kNot,          // one child
    kOptional,     // one child, which adds to the score; every document matches
    kTerm,         // fields, term
    kTermPattern,  // fields, pattern
    kTag,          // field, term
    kTagPattern,   // field, pattern
    kNumbers,      // field, numbers
    kGeo,          // field, circle
    kMissing,      // field, which has INDEXMISSING
    kVectorRange,  // field, vector
  };
  static constexpr uint32_t kAnySlop = UINT32_MAX;

  bool constrains_positions() const { return in_order || slop != kAnySlop; }

  Kind kind = Kind::kNothing;
  bool is_phrase = false;  // with slop 0, not even a part of a compound stands between its words
  bool is_filler = false;  // a word of only punctuation, which an intersection leaves out
  // These two constrain the positions of those children that have any. `slop` limits the number of
  // other words between the first and the last.
  bool in_order = false;
  uint32_t slop = kAnySlop;
  double weight = 1;  // multiplies the score
  std::vector<QueryNode> children;

  FieldNumber field = 0;
  TextFields fields;
  std::string term;  // empty only for INDEXEMPTY
  TermPattern pattern;
  NumberRange numbers;
  GeoCircle circle;
  std::shared_ptr<VectorQuery> vector;
};

struct Query {
  QueryNode root;  // with `knn`, its filter
  std::optional<VectorQuery> knn;
};

}  // namespace cobnut::search
