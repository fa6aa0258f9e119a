#include "search/aggregate/reducers.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

#include "base/random.h"
#include "base/text.h"
#include "search/aggregate/stored_values.h"

namespace cobnut::search::aggregation {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

double number_or_zero(Value value) { return value.is_number() ? value.number() : 0; }

template <typename State>
class PerGroup : public Accumulator {
 public:
  explicit PerGroup(const Options& options)
      : parameter_(options.parameter), budget_(options.budget) {}

 protected:
  State& of(size_t group) {
    if (group < states_.size()) return states_[group];
    memory_.take(sizeof(State));
    return states_.emplace_back();
  }

  // A list gives its elements, and null gives nothing.
  template <typename Visit>
  void for_each_value(const Value& value, const Visit& visit) {
    for (const Value element : value.is_list() ? value.list() : std::span(&value, 1)) {
      if (!budget_.step(element.cost())) return;
      if (!element.is_nothing()) visit(element);
    }
  }
  template <typename Visit>
  void for_each_number(const Value& value, const Visit& visit) {
    for_each_value(value, [&](Value element) {
      if (const std::optional<double> number = element.to_number()) visit(*number);
    });
  }

  template <typename T>
  void append(std::vector<T>& list, T element) {
    const size_t before = list.capacity();
    list.push_back(element);
    memory_.take((list.capacity() - before) * sizeof(T));
  }
  template <typename Make>
  Value list_of(size_t size, ValuePool& pool, const Make& make) {
    const std::span<Value> list = pool.make_list(size, budget_);
    for (size_t i = 0; i < list.size() && budget_.step(); ++i) list[i] = make(i);
    return Value(list);
  }

  const double parameter_;
  Budget& budget_;

 private:
  Reservation memory_{budget_};
  std::deque<State> states_;
};

// ---- numbers

struct RowCount final : PerGroup<double> {
  using PerGroup::PerGroup;
  void add(size_t group, Item) override { of(group)++; }
  void merge(size_t group, Item state) override { of(group) += number_or_zero(state.value); }
  Value result(size_t group, ValuePool&) override { return Value(of(group)); }
};

struct RunningSum {
  std::optional<double> sum;
  void add(double number) { sum = sum.value_or(0) + number; }
  double result() const { return sum.value_or(NAN); }
};

struct RunningMin {
  double min = kInfinity;
  void add(double number) { min = std::min(min, number); }
  double result() const { return min; }
};

struct RunningMax {
  double max = -kInfinity;
  void add(double number) { max = std::max(max, number); }
  double result() const { return max; }
};

struct RunningAverage {
  double sum = 0, count = 0;
  void add(double number) {
    sum += number;
    count++;
  }
  double result() const { return sum / count; }
};

// Welford's method, which does not cancel.
struct RunningDeviation {
  double count = 0, mean = 0, squares = 0;
  void add(double number) {
    const double offset = number - mean;
    mean += offset / ++count;
    squares += offset * (number - mean);
  }
  double result() const { return count < 2 ? 0 : std::sqrt(squares / (count - 1)); }
};

template <typename Running>
struct OverNumbers : PerGroup<Running> {
  using PerGroup<Running>::PerGroup;
  void add(size_t group, Accumulator::Item row) override {
    Running& running = this->of(group);
    this->for_each_number(row.value, [&](double number) { running.add(number); });
  }
  Value result(size_t group, ValuePool&) override { return Value(this->of(group).result()); }
};

// Without numbers there is no state, since a NaN would spoil the sums of the other nodes.
struct Sum final : OverNumbers<RunningSum> {
  using OverNumbers::OverNumbers;
  Item state(size_t group, ValuePool&) override {
    return {of(group).sum ? Value(*of(group).sum) : Value::null()};
  }
};

struct Average final : OverNumbers<RunningAverage> {
  using OverNumbers::OverNumbers;
  Item state(size_t group, ValuePool&) override {
    return {Value(of(group).sum), Value(of(group).count)};
  }
  void merge(size_t group, Item state) override {
    of(group).sum += number_or_zero(state.value);
    of(group).count += number_or_zero(state.extra);
  }
};

struct Deviation final : OverNumbers<RunningDeviation> {
  using OverNumbers::OverNumbers;
  Item state(size_t group, ValuePool& pool) override {
    const Value moments[] = {Value(of(group).mean), Value(of(group).squares)};
    return {pool.copy(Value(moments), budget_), Value(of(group).count)};
  }
  // The distance between the two means adds to the squares.
  void merge(size_t group, Item state) override {
    RunningDeviation& own = of(group);
    const double count = number_or_zero(state.extra);
    if (count <= 0 || !state.value.is_list() || state.value.list().size() != 2) return;
    const double offset = number_or_zero(state.value.list()[0]) - own.mean;
    const double share = count / (own.count + count);
    own.squares += number_or_zero(state.value.list()[1]) + own.count * share * offset * offset;
    own.mean += offset * share;
    own.count += count;
  }
};

// The smallest number that is at least as large as that share of them.
struct Quantile final : PerGroup<std::vector<double>> {
  using PerGroup::PerGroup;
  void add(size_t group, Item row) override {
    std::vector<double>& numbers = of(group);
    for_each_number(row.value, [&](double number) { append(numbers, number); });
  }
  Value result(size_t group, ValuePool&) override {
    std::vector<double> numbers = std::move(of(group));
    if (numbers.empty()) return Value(std::nan(""));
    const double place = std::nextafter(parameter_ * numbers.size(), 0);  // 0.07 * 100 > 7
    const auto found =
        numbers.begin() + static_cast<ptrdiff_t>(std::max(1.0, std::ceil(place)) - 1);
    std::nth_element(numbers.begin(), found, numbers.end(), [&](double a, double b) {
      budget_.step();
      return compare_values(Value(a), Value(b)) < 0;
    });
    return Value(*found);
  }
  Item state(size_t group, ValuePool& pool) override {
    const std::vector<double> numbers = std::move(of(group));
    return {list_of(numbers.size(), pool, [&](size_t i) { return Value(numbers[i]); })};
  }
};

// ---- any values

// A group has the numbers of its pairs in one set of all groups and values.
class DistinctCount : public PerGroup<std::vector<uint32_t>> {
 public:
  using PerGroup::PerGroup;
  void add(size_t group, Item row) override {
    std::vector<uint32_t>& own = of(group);
    for_each_value(row.value, [&](Value value) {
      const Value pair[] = {Value(static_cast<double>(group)), value};
      const auto next = static_cast<uint32_t>(pairs_.size());
      if (pairs_.insert(pair) == next) append(own, next);
    });
  }
  Value result(size_t group, ValuePool&) override { return Value(take(group).size()); }
  Item state(size_t group, ValuePool& pool) override {
    const std::vector<uint32_t> own = take(group);
    return {list_of(own.size(), pool, [&](size_t i) { return pairs_.at(own[i], 1); })};
  }

 protected:
  std::vector<uint32_t> take(size_t group) { return std::move(of(group)); }

  TupleSet pairs_{2, budget_};
};

// In ascending order.
struct DistinctList final : DistinctCount {
  using DistinctCount::DistinctCount;
  Value result(size_t group, ValuePool& pool) override {
    const std::vector<uint32_t> own = take(group);
    Scratch<Value> values(own.size(), budget_);
    for (size_t i = 0; i < own.size() && budget_.step(); ++i)
      values.push_back(pairs_.at(own[i], 1));
    const SortKey key{values};
    const SortedRows order({&key, 1}, values.size(), budget_);
    return list_of(order.size(), pool, [&](size_t i) { return values[order[i]]; });
  }
};

class FirstValue final : public Accumulator {
 public:
  explicit FirstValue(const Options& options)
      : descending_(options.descending), budget_(options.budget) {}

  void add(size_t group, Item row) override {
    budget_.step(row.extra.cost());
    if (group == values_.size()) {
      values_.append(row.value);
      keys_.append(row.extra);
    } else if (compare_keys(row.extra, keys_[group], descending_) < 0) {
      values_.replace(group, row.value);
      keys_.replace(group, row.extra);
    }
  }
  Value result(size_t group, ValuePool&) override { return values_[group].or_null(); }
  Item state(size_t group, ValuePool& pool) override { return {result(group, pool), keys_[group]}; }

 private:
  const bool descending_;
  Budget& budget_;
  StoredValues values_{budget_}, keys_{budget_};
};

struct Reservoir {
  std::vector<uint32_t> places;  // among the stored values of all groups
  uint64_t seen = 0;
};

class RandomSample final : public PerGroup<Reservoir> {
 public:
  using PerGroup::PerGroup;

  void add(size_t group, Item row) override {
    Reservoir& own = of(group);
    for_each_value(row.value, [&](Value value) {
      const uint64_t drawn = fast_random() % ++own.seen;
      if (own.places.size() < size_) return extend(own, value);
      if (drawn < size_) values_.replace(own.places[drawn], value);
    });
  }
  Value result(size_t group, ValuePool& pool) override {
    const std::vector<uint32_t> places = std::move(of(group).places);
    return list_of(places.size(), pool, [&](size_t i) { return values_[places[i]]; });
  }
  Item state(size_t group, ValuePool& pool) override {
    return {result(group, pool), Value(of(group).seen)};
  }
  void merge(size_t group, Item state) override {
    constexpr double kSeenMax = 0x1p36;  // so that no sum overflows
    const double seen = number_or_zero(state.extra);
    const bool is_sampled = state.value.is_list() && state.value.list().size() == size_ &&
                            seen > parameter_ && seen < kSeenMax;
    if (!is_sampled) return add(group, state);
    merge_sample(of(group), state.value.list(), static_cast<uint64_t>(seen));
  }

 private:
  void extend(Reservoir& own, Value value) {
    append(own.places, static_cast<uint32_t>(values_.size()));
    values_.append(value);
  }

  // A draw from the values that both have seen tells how many the other sample contributes.
  void merge_sample(Reservoir& own, std::span<const Value> other, uint64_t other_seen) {
    own.seen += other_seen;
    size_t wanted = 0, replaceable = own.places.size();
    for (size_t i = 0; i < size_ && budget_.step(); ++i)
      wanted += fast_random() % (own.seen - i) < other_seen - wanted ? 1 : 0;
    for (size_t i = 0; i < size_ && budget_.step(); ++i) {
      if (fast_random() % (size_ - i) >= wanted) continue;
      wanted--;
      if (own.places.size() < size_ || replaceable == 0) {
        extend(own, other[i]);
      } else {
        std::swap(own.places[fast_random() % replaceable], own.places[replaceable - 1]);
        values_.replace(own.places[--replaceable], other[i]);
      }
    }
  }

  const size_t size_ = static_cast<size_t>(parameter_);
  StoredValues values_{budget_};
};

template <typename Kind>
std::unique_ptr<Accumulator> accumulate(const Accumulator::Options& options) {
  return std::make_unique<Kind>(options);
}

using Takes = Reducer::Arguments;

constexpr Reducer kReducers[] = {
    {"count", Takes::kNone, accumulate<RowCount>},
    {"count_distinct", Takes::kProperty, accumulate<DistinctCount>},
    {"count_distinctish", Takes::kProperty, accumulate<DistinctCount>},
    {"sum", Takes::kProperty, accumulate<Sum>},
    {"min", Takes::kProperty, accumulate<OverNumbers<RunningMin>>},
    {"max", Takes::kProperty, accumulate<OverNumbers<RunningMax>>},
    {"avg", Takes::kProperty, accumulate<Average>},
    {"stddev", Takes::kProperty, accumulate<Deviation>},
    {"quantile", Takes::kFraction, accumulate<Quantile>},
    {"tolist", Takes::kProperty, accumulate<DistinctList>},
    {"first_value", Takes::kOrder, accumulate<FirstValue>},
    {"random_sample", Takes::kCount, accumulate<RandomSample>},
};

}  // namespace

const Reducer* find_reducer(Bytes name) {
  for (const Reducer& reducer : kReducers) {
    if (equal_ignore_case(reducer.name, name)) return &reducer;
  }
  return nullptr;
}

}  // namespace cobnut::search::aggregation
