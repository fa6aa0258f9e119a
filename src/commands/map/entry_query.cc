#include "commands/map/entry_query.h"

#include <algorithm>
#include <compare>
#include <optional>
#include <string>
#include <utility>

#include "base/errors.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "types/hash/hash.h"

namespace cobnut {
namespace {

// A number like -12.50, of any length. Its digits lack leading and trailing zeros.
struct Decimal {
  bool is_negative;  // zero never is
  Bytes whole, fraction;
};

std::optional<Decimal> read_decimal(Bytes text) {
  const bool has_minus = text.starts_with('-');
  if (has_minus || text.starts_with('+')) text.remove_prefix(1);
  const size_t point = text.find('.');
  Bytes whole = text.substr(0, point);
  Bytes fraction = point == Bytes::npos ? Bytes() : text.substr(point + 1);
  const auto has_only_digits = [](Bytes part) {
    return part.find_first_not_of("0123456789") == Bytes::npos;
  };
  if ((whole.empty() && fraction.empty()) || !has_only_digits(whole) || !has_only_digits(fraction))
    return std::nullopt;
  while (whole.starts_with('0')) whole.remove_prefix(1);
  while (fraction.ends_with('0')) fraction.remove_suffix(1);
  return Decimal{has_minus && !(whole.empty() && fraction.empty()), whole, fraction};
}

std::strong_ordering compare_magnitudes(const Decimal& a, const Decimal& b) {
  if (a.whole.size() != b.whole.size()) return a.whole.size() <=> b.whole.size();
  return a.whole != b.whole ? a.whole <=> b.whole : a.fraction <=> b.fraction;
}

std::strong_ordering compare_texts(Bytes a, Bytes b) {
  const std::optional<Decimal> left = read_decimal(a), right = read_decimal(b);
  if (!left || !right) return a <=> b;
  if (left->is_negative != right->is_negative)
    return left->is_negative ? std::strong_ordering::less : std::strong_ordering::greater;
  return left->is_negative ? compare_magnitudes(*right, *left) : compare_magnitudes(*left, *right);
}

std::optional<FieldCondition> read_condition(Bytes field, Bytes op, Bytes value) {
  const auto is_one_of = [op](std::initializer_list<Bytes> ops) {
    return std::ranges::find(ops, op) != ops.end();
  };
  const FieldCondition condition{field, value, is_one_of({"<", "<=", "!="}),
                                 is_one_of({"=", "==", "<=", ">="}), is_one_of({">", ">=", "!="})};
  if (!condition.if_less && !condition.if_equal && !condition.if_greater) return std::nullopt;
  return condition;
}

}  // namespace

bool FieldCondition::holds_for(Bytes text) const {
  const std::strong_ordering order = compare_texts(text, value);
  return std::is_lt(order) ? if_less : std::is_gt(order) ? if_greater : if_equal;
}

bool EntryQuery::is_met_by(const Entry& entry, int64_t now_ms) const {
  if (conditions.empty()) return true;
  if (entry.type() != Type::kHash) return false;
  const HashView hash(entry, now_ms);
  return std::ranges::all_of(conditions, [&](const FieldCondition& condition) {
    const std::optional<HashText> value = hash.value(condition.field);
    char digits[kIntTextMax];
    return value && condition.holds_for(value->text(digits));
  });
}

Result<EntryQuery> read_entry_query(std::span<const Bytes> argv) {
  const Error syntax{std::string(err::kSyntax)};
  // Takes the keyword off the front, if it is there and so many arguments follow it.
  const auto take = [&](Bytes keyword, size_t follow) {
    const bool is_there = argv.size() > follow && equal_ignore_case(argv[0], keyword);
    if (is_there) argv = argv.subspan(1);
    return is_there;
  };
  const auto next = [&] { return std::exchange(argv, argv.subspan(1))[0]; };
  if (!take("match", 1)) return syntax;
  EntryQuery query{.pattern = next()};
  while (!argv.empty() && !take("args", 0)) {
    if (take(query.conditions.empty() ? "where" : "and", 3)) {
      const Bytes field = next(), op = next(), value = next();
      const std::optional<FieldCondition> condition = read_condition(field, op, value);
      if (!condition) return Error{"ERR the operator of WHERE must be =, !=, <, <=, > or >="};
      if (query.conditions.size() == EntryQuery::kConditionsMax)
        return Error{formatted("ERR WHERE has at most {} conditions", EntryQuery::kConditionsMax)};
      query.conditions.push_back(*condition);
    } else if (take("count", 1)) {
      query.calls_max = parse_uint(next()).value_or(0);
      if (query.calls_max == 0) return Error{"ERR COUNT must be a whole number from 1 on"};
    } else if (take("noresult", 0)) {
      query.has_results = false;
    } else {
      return syntax;
    }
  }
  query.arguments = argv;
  return query;
}

}  // namespace cobnut
