// JSONPath as RFC 9535 defines it, with these extensions of Redis:
//
//   .a.b  a.b  .     a legacy path, without `$`
//   $.[0]            a dot before a bracket
//   $.a-b  $.1       names that begin with a digit, or contain one of  - : / # $ % + ^ ` ~
//   @.a =~ "x.*"     a search for a regular expression in RE2's syntax
//   @.* == 1         any query in a comparison, which is true if it is true for any value
//
// A parsed path is allocated from its Work, and points into the path's text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "types/json/work.h"

namespace cobnut::json {

constexpr size_t kPathBytesMax = 128 << 10;
constexpr int kPathNestingMax = 128;  // maximum nesting of filters, parentheses and calls

// Selects which server's semantics a path has. A master replicates paths and not their results, so
// a replica must evaluate them as its master does.
enum class Dialect : uint8_t {
  kStandard,
  // In Redis, two missing values are not equal, false is less than true, and <= is false for
  // containers. An index before the first element selects the first element.
  kRedis,
  // In Valkey, a filter tests the value itself instead of its children, except on an array. != is
  // true only for values of the same kind, and only single values are compared. A slice goes
  // backwards only if both bounds are given.
  kValkey,
};

struct FilterExpression;

struct PathSelector {
  enum class Kind : uint8_t { kName, kIndex, kWildcard, kSlice, kFilter };
  Kind kind;
  Bytes name = {};
  std::optional<int64_t> start = {}, end = {};  // kIndex stores its index in `start`
  int64_t step = 1;
  const FilterExpression* filter = nullptr;
  const PathSelector* next = nullptr;  // next selector in the same brackets
};

struct PathSegment {
  const PathSelector* selectors;
  bool descends = false;  // true for the descendant operator ".."
  const PathSegment* next = nullptr;
};

struct FilterExpression {
  enum class Kind : uint8_t {
    // These kinds evaluate to a value, or to nothing. A query can also serve as an existence test.
    kLiteral,
    kLength,
    kCount,
    kValue,
    kQuery,
    // These kinds evaluate to true or false.
    kMatch,
    kSearch,
    kPattern,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kNot,
    kAnd,
    kOr,
  };
  Kind kind;
  const FilterExpression* operands = nullptr;
  const FilterExpression* next = nullptr;  // next operand of the parent expression
  Node literal = {};
  const PathSegment* segments = nullptr;
  bool is_relative = false;  // the query begins with @
  bool is_singular = true;   // the expression yields at most one value
};

struct Path {
  const PathSegment* segments = nullptr;
  const PathSegment* last = nullptr;
  bool is_legacy = false;
  bool is_singular = true;  // each segment is a single name or index
  bool is_plain = true;     // the path is singular, and Redis and Valkey interpret it alike
  // Redis may select other values, because of a pattern's syntax or a `$` inside an `@` query.
  bool may_differ_from_redis = false;
  Dialect dialect = Dialect::kStandard;

  bool is_root() const { return segments == nullptr; }
};

// Parses a path. A syntax error is reported by failing `work`.
Path parse_path(Bytes text, Work& work, Dialect dialect = Dialect::kStandard);
bool has_filter(Bytes text);  // checks for a filter without parsing the path

// A non-owning reference to a callback for matches. The Location is valid only during the call,
// unless the callback copies it with Work::keep().
class MatchVisitor {
 public:
  template <typename Visit>
  MatchVisitor(const Visit& visit)
      : visit_(&visit), call_([](const void* its_visit, const Location& match) {
          (*static_cast<const Visit*>(its_visit))(match);
        }) {}
  void operator()(const Location& match) const { call_(visit_, match); }

 private:
  const void* visit_;
  void (*call_)(const void*, const Location&);
};

// Selects which matches are visited. kOutermost drops duplicates as kDistinct does, and also
// matches inside other matches.
enum class Keep : uint8_t { kAll, kDistinct, kOutermost };

// Visits the path's matches in the RFC's order, and stops if the Work fails. It allocates memory
// only if the path may have matches that `keep` drops. If `until` is set, the path ends before that
// segment.
void each_match(const Path& path, Node root, Work& work, Keep keep, MatchVisitor visit,
                const PathSegment* until = nullptr);
Nodes select_values(const Path& path, Node root, Work& work);
Matches select(const Path& path, Node root, Work& work, Keep keep = Keep::kAll);

}  // namespace cobnut::json
