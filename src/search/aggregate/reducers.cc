#include "search/aggregate/reducers.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "base/random.h"
#include "base/text.h"

namespace cobnut::search::aggregation {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

// Visits the values of a group. A list gives its elements, and null gives nothing.
template <typename Visit>
void for_each_value(const Group& group, const Visit& visit) {
  for (const RowNumber row : group.rows) {
    if (!group.budget.step()) return;
    const Value& value = group.values[row];
    for (const Value element : value.is_list() ? value.list() : std::span(&value, 1)) {
      if (!group.budget.step(element.cost())) return;
      if (!element.is_nothing()) visit(element);
    }
  }
}

size_t count_values(const Group& group) {
  size_t count = 0;
  for_each_value(group, [&](Value) { ++count; });
  return count;
}

// Of the numbers in a group. The deviation is by Welford's method, which does not cancel.
struct Statistics {
  double count = 0, sum = 0, min = kInfinity, max = -kInfinity, mean = 0, squares = 0;

  explicit Statistics(const Group& group) {
    for_each_value(group, [&](Value value) {
      if (const std::optional<double> number = value.to_number()) add(*number);
    });
  }
  void add(double number) {
    sum += number;
    min = std::min(min, number);
    max = std::max(max, number);
    const double offset = number - mean;
    mean += offset / ++count;
    squares += offset * (number - mean);
  }
  double average() const { return sum / count; }
  double deviation() const { return count < 2 ? 0 : std::sqrt(squares / (count - 1)); }
};

// The smallest number that is at least as large as that share of them.
Value quantile(const Group& group) {
  Scratch<Value> numbers(count_values(group), group.budget);
  for_each_value(group, [&](Value value) {
    if (const std::optional<double> number = value.to_number()) numbers.emplace_back(*number);
  });
  const double place = std::nextafter(group.parameter * numbers.size(), 0);  // 0.07 * 100 > 7
  const SortKey key{numbers};
  const SortedRows lowest({&key, 1}, numbers.size(), group.budget, std::max(1.0, std::ceil(place)));
  return lowest.empty() ? Value(std::nan("")) : numbers[lowest.back()];
}

// In ascending order.
struct DistinctValues : Scratch<Value> {
  explicit DistinctValues(const Group& group) : Scratch(count_values(group), group.budget) {
    Scratch<Value> all(capacity(), group.budget);
    for_each_value(group, [&](Value value) { all.push_back(value); });
    const SortKey key{all};
    for (const RowNumber row : SortedRows({&key, 1}, all.size(), group.budget)) {
      if (!group.budget.step(all[row].cost())) return;
      if (empty() || compare_values(back(), all[row]) != 0) push_back(all[row]);
    }
  }
};

Value count_distinct(const Group& group) { return Value(DistinctValues(group).size()); }
Value to_list(const Group& group) {
  return group.pool.copy(Value(DistinctValues(group)), group.budget);
}

Value first_value(const Group& group) {
  RowNumber first = group.rows[0];
  if (!group.by.values.empty()) {
    for (const RowNumber row : group.rows) {
      if (compare_rows({&group.by, 1}, row, first, group.budget) < 0) first = row;
    }
  }
  return group.values[first].or_null();
}

// Reservoir sampling.
Value random_sample(const Group& group) {
  const size_t size = std::min<size_t>(group.parameter, count_values(group));
  const std::span<Value> sample = group.pool.make_list(size, group.budget);
  size_t seen = 0;
  for_each_value(group, [&](Value value) {
    const size_t place = seen < size ? seen : fast_random() % (seen + 1);
    if (place < size) sample[place] = value;
    ++seen;
  });
  return Value(sample);
}

using Takes = Reducer::Arguments;

constexpr Reducer kReducers[] = {
    {"count", Takes::kNone, [](const Group& g) { return Value(g.rows.size()); }},
    {"count_distinct", Takes::kProperty, count_distinct},
    {"count_distinctish", Takes::kProperty, count_distinct},
    {"sum", Takes::kProperty, [](const Group& g) { return Value(Statistics(g).sum); }},
    {"min", Takes::kProperty, [](const Group& g) { return Value(Statistics(g).min); }},
    {"max", Takes::kProperty, [](const Group& g) { return Value(Statistics(g).max); }},
    {"avg", Takes::kProperty, [](const Group& g) { return Value(Statistics(g).average()); }},
    {"stddev", Takes::kProperty, [](const Group& g) { return Value(Statistics(g).deviation()); }},
    {"quantile", Takes::kFraction, quantile},
    {"tolist", Takes::kProperty, to_list},
    {"first_value", Takes::kOrder, first_value},
    {"random_sample", Takes::kCount, random_sample},
};

}  // namespace

const Reducer* find_reducer(Bytes name) {
  for (const Reducer& reducer : kReducers) {
    if (equal_ignore_case(reducer.name, name)) return &reducer;
  }
  return nullptr;
}

}  // namespace cobnut::search::aggregation
