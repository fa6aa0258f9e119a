#include "search/aggregate/steps.h"

#include <algorithm>

#include "search/run/selection.h"

namespace cobnut::search::aggregation {
namespace {

class RowEvaluator {
 public:
  RowEvaluator(const Formula& formula, const Frame& frame, Budget& budget)
      : columns_(formula.columns),
        frame_(frame),
        budget_(budget),
        evaluator_(formula.expression, budget) {}

  Value operator()(size_t row) {
    values_.clear();
    for (const size_t column : columns_) values_.push_back(frame_.columns[column].values[row]);
    budget_.step(values_.size());
    return evaluator_.evaluate(values_);
  }

 private:
  std::span<const size_t> columns_;
  const Frame& frame_;
  Budget& budget_;
  Evaluator evaluator_;
  std::vector<Value> values_;
};

void run(const Apply& apply, Frame& frame, Budget& budget) {
  if (apply.result.column == frame.columns.size()) frame.columns.push_back({apply.result.name});
  RowEvaluator evaluate(apply.formula, frame, budget);
  frame.columns[apply.result.column].fill(
      frame.size, budget, [&](size_t row) { return frame.pool.copy(evaluate(row), budget); });
}

void run(const Filter& filter, Frame& frame, Budget& budget) {
  RowEvaluator evaluate(filter.formula, frame, budget);
  Scratch<RowNumber> passed(frame.size, budget);
  for (RowNumber row = 0; row < frame.size && budget.ok(); ++row) {
    if (evaluate(row).is_true()) passed.push_back(row);
  }
  frame.total = passed.size();
  frame.keep(passed, budget);
}

SortKey sort_key(const Property& property, const Frame& frame) {
  return {frame.columns[property.column].values, property.descending};
}

void run(const Sort& sort, Frame& frame, Budget& budget) {
  std::vector<SortKey> keys(sort.keys.size());
  for (size_t i = 0; i < keys.size(); ++i) keys[i] = sort_key(sort.keys[i], frame);
  frame.keep(SortedRows(keys, frame.size, budget, sort.kept_max), budget);
}

void run(const Limit& limit, Frame& frame, Budget& budget) {
  const SortedRows rows({}, frame.size, budget, limit.offset + limit.count);
  frame.keep(std::span(rows).subspan(std::min(limit.offset, rows.size())), budget);
}

// A row with a list belongs to the group of each element.
std::span<const Value> group_keys(const Value& value) {
  static const Value kNull = Value::null();
  if (value.is_missing() || (value.is_list() && value.list().empty())) return {&kNull, 1};
  return value.is_list() ? value.list() : std::span(&value, 1);
}

// Adds a column with one key in each row. For that it repeats the rows that have several.
void add_key_column(const Property& key, Frame& frame, Budget& budget) {
  const std::span<const Value> values = frame.columns[key.column].values;
  size_t size = 0;
  for (size_t row = 0; row < frame.size && budget.step(); ++row)
    size += group_keys(values[row]).size();
  if (size > kRowsMax) return budget.fail("ERR GROUPBY makes more than 1000000 rows of its lists");
  Scratch<RowNumber> origins(size, budget);
  Column column{key.name};
  std::span<const Value> pending;
  RowNumber next = 0;
  column.fill(size, budget, [&](size_t) {
    if (pending.empty()) pending = group_keys(values[next++]);
    origins.push_back(next - 1);
    return std::exchange(pending, pending.subspan(1)).front();
  });
  if (size != frame.size) frame.keep(origins, budget);
  frame.columns.push_back(std::move(column));
}

// The rows with equal keys, in the order of the keys.
class Groups {
 public:
  Groups(std::span<const SortKey> keys, size_t size, Budget& budget)
      : rows_(keys, size, budget), bounds_(size + 1, budget) {
    for (size_t i = 0; i < rows_.size() && budget.step(); ++i) {
      if (i == 0 || compare_rows(keys, rows_[i - 1], rows_[i], budget) != 0) bounds_.push_back(i);
    }
    bounds_.push_back(rows_.size());
  }

  size_t size() const { return bounds_.size() - 1; }
  std::span<const RowNumber> operator[](size_t i) const {
    return {rows_.data() + bounds_[i], rows_.data() + bounds_[i + 1]};
  }

 private:
  SortedRows rows_;
  Scratch<uint32_t> bounds_;
};

Column reduce(const Reduction& reduction, const Groups& groups, Frame& frame, Budget& budget) {
  Group group{{}, {}, {}, reduction.parameter, frame.pool, budget};
  if (reduction.of) group.values = frame.columns[reduction.of->column].values;
  if (reduction.by) group.by = sort_key(*reduction.by, frame);
  Column column{reduction.name};
  column.fill(groups.size(), budget, [&](size_t i) {
    group.rows = groups[i];
    return reduction.reducer->reduce(group);
  });
  return column;
}

void run(const GroupBy& step, Frame& frame, Budget& budget) {
  for (const Property& key : step.keys) add_key_column(key, frame, budget);
  if (!budget.ok()) return;
  const std::span<Column> key_columns = std::span(frame.columns).last(step.keys.size());
  std::vector<SortKey> keys(key_columns.size());
  for (size_t i = 0; i < keys.size(); ++i) keys[i].values = key_columns[i].values;
  const Groups groups(keys, frame.size, budget);

  std::vector<Column> columns;
  columns.reserve(keys.size() + step.reductions.size());
  for (const Column& key : key_columns) {
    columns.push_back({key.name});
    columns.back().fill(groups.size(), budget, [&](size_t i) { return key.values[groups[i][0]]; });
  }
  for (const Reduction& reduction : step.reductions)
    columns.push_back(reduce(reduction, groups, frame, budget));
  frame.keep({}, budget);
  frame.columns = std::move(columns);
  frame.total = frame.size = groups.size();
}

}  // namespace

void run_step(const Step& step, Frame& frame, Budget& budget) {
  if (budget.step(frame.columns.size()))
    std::visit([&](const auto& kind) { run(kind, frame, budget); }, step);
}

}  // namespace cobnut::search::aggregation
