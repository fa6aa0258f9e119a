// JSONPath by RFC 9535, with what Redis adds to it:
//
//   .a.b  a.b  .     a legacy path, without `$`
//   $.[0]            a dot before a bracket
//   $.a-b  $.1       names with digits first, or with one of  - : / # $ % + ^ ` ~
//   @.a =~ "x.*"     a search by a pattern in RE2's syntax
//   @.* == 1         any query in a comparison, as if value() stood around it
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

struct Expression;

struct Selector {
  enum class Kind : uint8_t { kName, kIndex, kWildcard, kSlice, kFilter };
  Kind kind;
  Bytes name = {};
  std::optional<int64_t> start = {}, end = {};  // an index is its `start`
  int64_t step = 1;
  const Expression* filter = nullptr;
  const Selector* next = nullptr;  // in the same brackets
};

struct Segment {
  const Selector* selectors;
  bool descends = false;  // ..
  const Segment* next = nullptr;
};

struct Expression {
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
  const Expression* operands = nullptr;
  const Expression* next = nullptr;  // operand of the same expression
  Node literal = {};
  const Segment* segments = nullptr;
  bool is_relative = false;  // the query begins with @
};

struct Path {
  const Segment* segments = nullptr;
  const Segment* last = nullptr;
  bool is_legacy = false;
  bool is_singular = true;  // it has only single names and indexes
  bool is_plain = true;     // it is singular, and spelled so that Redis and Valkey read it alike

  // valkey-json's filters test a value itself, unless it is an array. Their != needs equal kinds,
  // and a slice goes backwards only between two given bounds.
  bool is_of_valkey = false;

  bool is_root() const { return segments == nullptr; }
};

// After a mistake the Work has failed.
Path parse_path(Bytes text, Work& work);

// The values that the path selects, in the RFC's order. With `until`, it ends before that segment.
Matches select(const Path& path, Node root, Work& work, const Segment* until = nullptr);

void drop_repeats(Matches& matches);
void drop_inner(Matches& matches);  // those inside another match

}  // namespace cobnut::json
