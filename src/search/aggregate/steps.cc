#include "search/aggregate/steps.h"

#include <algorithm>

#include "search/aggregate/sink.h"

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

void run(const ApplyStep& apply, Frame& frame, Budget& budget) {
  if (apply.result.column == frame.columns.size()) frame.columns.push_back({apply.result.name});
  RowEvaluator evaluate(apply.formula, frame, budget);
  frame.columns[apply.result.column].fill(
      frame.size, budget, [&](size_t row) { return frame.pool.copy(evaluate(row), budget); });
}

void run(const FilterStep& filter, Frame& frame, Budget& budget) {
  RowEvaluator evaluate(filter.formula, frame, budget);
  Scratch<RowNumber> passed(frame.size, budget);
  for (RowNumber row = 0; row < frame.size && budget.ok(); ++row) {
    if (evaluate(row).is_true()) passed.push_back(row);
  }
  frame.total = passed.size();
  frame.keep(passed, budget);
}

void run(const SortStep& sort, Frame& frame, Budget& budget) {
  std::vector<SortKey> keys(sort.keys.size());
  for (size_t i = 0; i < keys.size(); ++i)
    keys[i] = {frame.columns[sort.keys[i].column].values, sort.keys[i].descending};
  frame.keep(SortedRows(keys, frame.size, budget, sort.kept_max), budget);
}

void run(const LimitStep& limit, Frame& frame, Budget& budget) {
  const SortedRows rows({}, frame.size, budget, limit.offset + limit.count);
  frame.keep(std::span(rows).subspan(std::min(limit.offset, rows.size())), budget);
}

void run(const GroupByStep& step, Frame& frame, Budget& budget) {
  const std::unique_ptr<Sink> groups = keep_groups(step, budget);
  groups->add(frame);
  frame.clear(budget);
  if (budget.ok()) frame = groups->finish();
  frame.compact(budget);
}

}  // namespace

void run_step(const PipelineStep& step, Frame& frame, Budget& budget) {
  if (budget.step(frame.columns.size()))
    std::visit([&](const auto& kind) { run(kind, frame, budget); }, step);
}

}  // namespace cobnut::search::aggregation
