// A recursive descent along the grammar of RFC 9535. A mistake empties the rest of the text, so all
// loops end, and the functions return a tree that nobody looks at.
#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "types/json/pack.h"
#include "types/json/path/path.h"
#include "types/json/text_check.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

using Op = FilterExpression::Kind;

constexpr Bytes kBlanks = " \t\n\r";

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_word_letter(char c) {
  return is_digit(c) || c == '_' || ((c | 32) >= 'a' && (c | 32) <= 'z');
}
bool is_name_letter(char c) {
  return is_word_letter(c) || c < 0 || Bytes("-:/#$%+^`~").find(c) != Bytes::npos;
}

struct Function {
  Bytes opening;
  Op op;
};
constexpr Function kFunctions[] = {{"length(", Op::kLength},
                                   {"count(", Op::kCount},
                                   {"value(", Op::kValue},
                                   {"match(", Op::kMatch},
                                   {"search(", Op::kSearch}};

struct Comparison {
  Bytes sign;
  Op op;
  bool swaps = false;
};
constexpr Comparison kComparisons[] = {{"==", Op::kEqual},       {"!=", Op::kUnequal},
                                       {"<=", Op::kLessOrEqual}, {">=", Op::kLessOrEqual, true},
                                       {"<", Op::kLess},         {">", Op::kLess, true},
                                       {"=~", Op::kPattern}};

bool is_singular(const PathSegment* segment) {
  for (; segment != nullptr; segment = segment->next) {
    const PathSelector& first = *segment->selectors;
    if (segment->descends || first.next != nullptr || first.kind > PathSelector::Kind::kIndex)
      return false;
  }
  return true;
}

// Whether RE2 and Redis surely read a pattern alike. Escapes, flags other than `i`, and classes
// that are nested or combined may differ. So may a pattern that comes from the document.
bool is_portable_pattern(const FilterExpression& pattern) {
  if (pattern.kind != Op::kLiteral) return false;
  if (pattern.literal.kind() != Kind::kString) return true;
  const Bytes text = pattern.literal.text();
  bool is_in_class = false;
  for (size_t i = 0; i < text.size(); i++) {
    const Bytes rest = text.substr(i);
    const auto starts = [&](auto... signs) { return (rest.starts_with(signs) || ...); };
    if (starts('\\', '"', '\'', "[]", "[^]") || (starts("(?") && !starts("(?i)", "(?:")) ||
        (is_in_class && starts('[', "&&", "--", "~~")))
      return false;
    is_in_class = starts('[') || (is_in_class && !starts(']'));
  }
  return true;
}

class PathParser {
 public:
  PathParser(Bytes text, Work& work, Dialect dialect)
      : text_(text), rest_(text), work_(work), dialect_(dialect) {}

  Path path() {
    Path path{.dialect = dialect_};
    path.is_legacy = !text_.starts_with('$') ||
                     (text_.size() > 1 && Bytes(".[ \t\n\r").find(text_[1]) == Bytes::npos);
    if (!path.is_legacy) take("$");
    if (path.is_legacy && !rest_.starts_with('.')) {
      PathSegment* const first = after_dot(false);
      first->next = segments();
      path.segments = first;
    } else {
      path.segments = segments();
    }
    if (!rest_.empty()) expect_one_of("'.', '..', '['");
    for (const PathSegment* each = path.segments; each != nullptr; each = each->next)
      path.last = each;
    path.is_singular = is_singular(path.segments);
    path.is_plain = path.is_singular && is_plain_;
    path.may_differ_from_redis = may_differ_;
    return path;
  }

 private:
  // ---- letters

  bool take(Bytes word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void skip_blanks() {
    for (; !rest_.empty() && rest_[0] <= ' ' && kBlanks.find(rest_[0]) != Bytes::npos;
         rest_.remove_prefix(1))
      is_plain_ = false;
  }
  // With the blanks around it.
  bool take_sign(Bytes sign) {
    skip_blanks();
    if (!take(sign)) return false;
    skip_blanks();
    return true;
  }
  void close(Bytes bracket) {
    skip_blanks();
    if (!take(bracket)) expect_one_of("an operator, ',', '" + std::string(bracket) + "'");
  }
  Bytes take_while(bool (*holds)(char)) {
    const Bytes taken(rest_.begin(), std::ranges::find_if_not(rest_, holds));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void refuse(const std::string& why) {
    work_.fail(formatted("ERR Error occurred on position {} of the path, {}",
                         text_.size() - rest_.size() + 1, why));
    rest_ = text_.substr(text_.size());
  }
  void expect_one_of(Bytes wanted) {
    refuse("expected one of the following: " + std::string(wanted));
  }

  bool has_quote() const { return rest_.starts_with('"') || rest_.starts_with('\''); }
  Bytes quoted() {
    const char quote = rest_[0];
    rest_.remove_prefix(1);
    const auto is_ordinary = [&](char c) { return c != quote && c != '\\' && (c < 0 || c >= ' '); };
    for (std::string meant;;) {
      const Bytes ordinary(rest_.begin(), std::ranges::find_if_not(rest_, is_ordinary));
      rest_.remove_prefix(ordinary.size());
      if (take({&quote, 1})) return meant.empty() ? ordinary : work_.keep(meant += ordinary);
      is_plain_ = false;
      meant += ordinary;
      if (!take("\\") || !take_escape(rest_, quote, meant)) {
        expect_one_of("a valid escape, the closing quote");
        return ordinary;
      }
    }
  }

  std::optional<int64_t> integer() {
    constexpr int64_t kExactMax = (int64_t{1} << 53) - 1;
    const Bytes digits = take_while([](char c) { return is_digit(c) || c == '-'; });
    if (digits.empty()) return std::nullopt;
    const std::optional<int64_t> value = parse_int(digits);
    if (!value || *value > kExactMax || *value < -kExactMax) expect_one_of("an integer below 2^53");
    return value;
  }

  // ---- segments

  const PathSegment* segments() {
    const PathSegment* first = nullptr;
    for (const PathSegment** link = &first;;) {
      const Bytes before = rest_;
      skip_blanks();
      if (!take(".") && !rest_.starts_with('[')) {
        rest_ = before;
        return first;
      }
      PathSegment* const segment = after_dot(take("."));
      *link = segment;
      link = &segment->next;
    }
  }

  PathSegment* after_dot(bool descends) {
    if (take("[")) return work_.make(PathSegment{bracketed(), descends});
    if (take("*"))
      return work_.make(
          PathSegment{work_.make(PathSelector{PathSelector::Kind::kWildcard}), descends});
    const Bytes name = take_while(is_name_letter);
    if (name.empty()) expect_one_of("a name, '*', '['");
    return work_.make(PathSegment{work_.make(named(name)), descends});
  }

  PathSelector named(Bytes name) {
    const bool is_word =
        !name.empty() && !is_digit(name[0]) && std::ranges::all_of(name, is_word_letter);
    if (!is_word && !is_utf8(name)) refuse("a name must be UTF-8");
    is_plain_ &= is_word;
    return {PathSelector::Kind::kName, name};
  }

  const PathSelector* bracketed() {
    skip_blanks();
    PathSelector* const first = work_.make(selector());
    for (PathSelector* last = first; take_sign(",");) {
      PathSelector* const next = work_.make(selector());
      std::exchange(last, next)->next = next;
    }
    close("]");
    return first;
  }

  PathSelector selector() {
    if (has_quote()) return named(quoted());
    if (take("*")) return {PathSelector::Kind::kWildcard};
    if (take_sign("?")) return {.kind = PathSelector::Kind::kFilter, .filter = disjunction()};
    const std::optional<int64_t> start = integer();
    if (take_sign(":")) {
      const std::optional<int64_t> end = integer();
      return {
          PathSelector::Kind::kSlice, {}, start, end, take_sign(":") ? integer().value_or(1) : 1};
    }
    if (!start) expect_one_of("a name in quotes, an index, a slice, '*', '?'");
    if (start < 0 && dialect_ == Dialect::kRedis) is_plain_ = false;
    return {.kind = PathSelector::Kind::kIndex, .start = start};
  }

  // ---- filters

  FilterExpression* make(Op op, FilterExpression* first, const FilterExpression* second = nullptr) {
    first->next = second;
    return work_.make(FilterExpression{op, first});
  }
  FilterExpression* literal(Bytes packed) {
    return work_.make(
        FilterExpression{.kind = Op::kLiteral, .literal = Node(work_.keep(packed).begin())});
  }
  template <typename Parse>
  FilterExpression* nested(Parse parse) {
    if (++nesting_ > kPathNestingMax)
      refuse("it nests deeper than " + std::to_string(kPathNestingMax));
    FilterExpression* const expression = parse();
    nesting_--;
    return expression;
  }

  template <typename Parse>
  FilterExpression* joined(Op op, Bytes sign, Parse parse) {
    FilterExpression* const first = parse();
    for (FilterExpression* last = first; take_sign(sign);) {
      FilterExpression* const next = parse();
      std::exchange(last, next)->next = next;
    }
    return first->next == nullptr ? first : make(op, first, first->next);
  }
  FilterExpression* disjunction() {
    const auto conjunction = [&] { return joined(Op::kAnd, "&&", [&] { return condition(); }); };
    return nested([&] { return joined(Op::kOr, "||", conjunction); });
  }

  FilterExpression* condition() {
    const bool negates = take_sign("!");
    FilterExpression* test = nullptr;
    if (take_sign("(")) {
      test = disjunction();
      close(")");
    } else {
      test = negates ? operand() : comparison(operand());
      if (test->kind < Op::kQuery) expect_one_of("'==', '!=', '<', '<=', '>', '>=', '=~'");
    }
    return negates ? make(Op::kNot, test) : test;
  }

  // Returns `left` if no comparison follows.
  FilterExpression* comparison(FilterExpression* left) {
    for (const Comparison& row : kComparisons) {
      if (!take_sign(row.sign)) continue;
      FilterExpression* const right = operand();
      if (left->kind > Op::kQuery || right->kind > Op::kQuery) refuse("a test cannot be compared");
      if (row.op == Op::kPattern && !work_.failed()) may_differ_ |= !is_portable_pattern(*right);
      return row.swaps ? make(row.op, right, left) : make(row.op, left, right);
    }
    return left;
  }

  FilterExpression* operand() {
    if (const bool is_relative = take("@"); is_relative || take("$")) {
      may_differ_ |= !is_relative && relative_queries_ > 0;
      relative_queries_ += is_relative ? 1 : 0;
      const PathSegment* const first = segments();
      relative_queries_ -= is_relative ? 1 : 0;
      return work_.make(FilterExpression{.kind = Op::kQuery,
                                         .segments = first,
                                         .is_relative = is_relative,
                                         .is_singular = is_singular(first)});
    }
    for (const Function& function : kFunctions) {
      if (take(function.opening)) return nested([&] { return call(function.op); });
    }
    return constant();
  }

  [[gnu::noinline]] FilterExpression*
  constant() {  // its Buffer stays out of the frames that recurse
    if (take("true")) return literal(kPackedTrue);
    if (take("false")) return literal(kPackedFalse);
    if (take("null")) return literal(kPackedNull);
    Buffer packed;
    if (has_quote()) {
      write_string(packed, quoted());
    } else if (!pack(take_number(rest_), {}, packed)) {
      expect_one_of("'@', '$', a number, a string, true, false, null, a function");
    }
    if (packed.failed()) refuse("there is no memory for it");
    return literal(packed.bytes());
  }

  FilterExpression* call(Op op) {
    const auto argument = [&] {
      skip_blanks();
      FilterExpression* const given = operand();
      if (op == Op::kCount || op == Op::kValue) {
        if (given->kind != Op::kQuery) refuse("this function takes a query");
      } else if (given->kind > Op::kQuery || !given->is_singular) {
        refuse("this function takes single values");
      }
      return given;
    };
    FilterExpression* const first = argument();
    const bool takes_two = op == Op::kMatch || op == Op::kSearch;
    if (takes_two && !take_sign(",")) expect_one_of("','");
    FilterExpression* const result = make(op, first, takes_two ? argument() : nullptr);
    close(")");
    return result;
  }

  const Bytes text_;
  Bytes rest_;
  Work& work_;
  const Dialect dialect_;
  int nesting_ = 0;
  int relative_queries_ = 0;  // the `@` queries around the current position
  bool is_plain_ = true, may_differ_ = false;
};

}  // namespace

Path parse_path(Bytes text, Work& work, Dialect dialect) {
  if (text == "$" || text == ".") return {.is_legacy = text == "."};
  if (text.size() > kPathBytesMax)
    work.fail(formatted("ERR the path is longer than {} bytes", kPathBytesMax));
  return work.spend(text.size()) ? PathParser(text, work, dialect).path() : Path{};
}

bool has_filter(Bytes text) {
  char quote = 0;
  for (size_t i = 0; i < text.size(); i++) {
    if (quote == 0) {
      if (text[i] == '?') return true;
      if (text[i] == '"' || text[i] == '\'') quote = text[i];
    } else if (text[i] == quote) {
      quote = 0;
    } else if (text[i] == '\\') {
      i++;
    }
  }
  return false;
}

}  // namespace cobnut::json
