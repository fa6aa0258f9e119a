#include "commands/map/entry_query.h"

#include <algorithm>
#include <compare>
#include <optional>
#include <string>
#include <utility>

#include "base/errors.h"
#include "base/numbers.h"
#include "base/text.h"
#include "types/hash/hash.h"

namespace cobnut {
namespace {

// A long double holds every 64-bit integer exactly.
std::partial_ordering compare_texts(Bytes a, Bytes b) {
  const std::optional<int64_t> int_a = parse_int(a), int_b = parse_int(b);
  if (int_a && int_b) return *int_a <=> *int_b;
  const std::optional<long double> real_b = parse_long_double(b);
  const std::optional<long double> real_a = real_b ? parse_long_double(a) : std::nullopt;
  return real_a ? *real_a <=> *real_b : a <=> b;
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
  const std::partial_ordering order = compare_texts(text, value);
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

Result<EntryQuery> read_entry_query(std::span<const Bytes> words) {
  const Error syntax{std::string(err::kSyntax)};
  // Takes the keyword off the front, if it is there and so many words follow it.
  const auto take = [&](Bytes keyword, size_t follow) {
    const bool is_there = words.size() > follow && equal_ignore_case(words[0], keyword);
    if (is_there) words = words.subspan(1);
    return is_there;
  };
  const auto next = [&] { return std::exchange(words, words.subspan(1))[0]; };
  if (!take("match", 1)) return syntax;
  EntryQuery query{.pattern = next()};
  while (!words.empty() && !take("args", 0)) {
    if (take(query.conditions.empty() ? "where" : "and", 3)) {
      const Bytes field = next(), op = next(), value = next();
      const std::optional<FieldCondition> condition = read_condition(field, op, value);
      if (!condition) return Error{"ERR the operator of WHERE must be =, !=, <, <=, > or >="};
      if (query.conditions.size() == EntryQuery::kConditionsMax)
        return Error{"ERR WHERE has at most " + std::to_string(EntryQuery::kConditionsMax) +
                     " conditions"};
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
  query.arguments = words;
  return query;
}

}  // namespace cobnut
