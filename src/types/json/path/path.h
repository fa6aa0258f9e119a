// JSONPath by RFC 9535, with what Redis adds to it:
//
//   .a.b  a.b  .     a legacy path, without `$`
//   $.[0]            a dot before a bracket
//   $.a-b  $.1       names with digits first, or with one of  - : / # $ % + ^ ` ~
//   @.a =~ "x.*"     a search by a pattern in RE2's syntax
//   @.* == 1         any query in a comparison, which holds if it does for any value
//
// A path lives in the memory of its Work, and has views into its text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "types/json/work.h"

namespace cobnut::json {

constexpr size_t kPathBytesMax = 128 << 10;
constexpr int kPathNestingMax = 128;  // of filters, parentheses and calls

// A master sends its paths, and not their results. So its replica must read them as it does.
enum class Dialect : uint8_t {
  kStandard,
  // Absent values are not equal, false is less than true, and <= does not hold for containers. An
  // index before the first element selects that element.
  kRedis,
  // A filter tests a value itself, unless it is an array. Its != needs equal kinds, and it compares
  // only single values. A slice goes backwards only between two given bounds.
  kValkey,
};

struct FilterExpression;

struct PathSelector {
  enum class Kind : uint8_t { kName, kIndex, kWildcard, kSlice, kFilter };
  Kind kind;
  Bytes name = {};
  std::optional<int64_t> start = {}, end = {};  // an index is its `start`
  int64_t step = 1;
  const FilterExpression* filter = nullptr;
  const PathSelector* next = nullptr;  // in the same brackets
};

struct PathSegment {
  const PathSelector* selectors;
  bool descends = false;  // ..
  const PathSegment* next = nullptr;
};

struct FilterExpression {
  enum class Kind : uint8_t {
    // These have a value, or none. A query is also a test.
    kLiteral,
    kLength,
    kCount,
    kValue,
    kQuery,
    // These are true or false.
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
  const FilterExpression* next = nullptr;  // operand of the same expression
  Node literal = {};
  const PathSegment* segments = nullptr;
  bool is_relative = false;  // the query begins with @
  bool is_singular = true;   // it has at most one value
};

struct Path {
  const PathSegment* segments = nullptr;
  const PathSegment* last = nullptr;
  bool is_legacy = false;
  bool is_singular = true;  // it has only single names and indexes
  bool is_plain = true;     // it is singular, and spelled so that Redis and Valkey read it alike
  Dialect dialect = Dialect::kStandard;

  bool is_root() const { return segments == nullptr; }
};

// After a mistake the Work has failed.
Path parse_path(Bytes text, Work& work, Dialect dialect = Dialect::kStandard);
bool has_filter(Bytes text);  // without parsing it

// Refers to a function that takes a match. The place is void after the call, unless it is kept.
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

enum class Keep : uint8_t { kAll, kDistinct, kOutermost };  // the outermost are distinct too

// Visits what the path selects in the RFC's order, until the Work fails. That takes no memory,
// unless the path may select what `keep` leaves out. With `until`, it ends before that segment.
void each_match(const Path& path, Node root, Work& work, Keep keep, MatchVisitor visit,
                const PathSegment* until = nullptr);
Nodes select_values(const Path& path, Node root, Work& work);
Matches select(const Path& path, Node root, Work& work, Keep keep = Keep::kAll);

}  // namespace cobnut::json
