#include "search/aggregate/frame_builder.h"

#include <algorithm>

#include "search/text/unicode.h"

namespace cobnut::search::aggregation {
namespace {

Value view_of_row_value(const RowValue& value) {
  if (value.kind == RowValue::Kind::kNull) return Value::null();
  if (value.kind == RowValue::Kind::kText) return Value(value.text);
  const std::optional<Value> stored = Value::parse_exact(value.text);
  const bool is_rounded = !stored || stored->number() != value.number;  // as a distance is
  return is_rounded ? Value(value.number) : *stored;
}

}  // namespace

FrameBuilder::FrameBuilder(const Pipeline& pipeline, std::vector<std::string> yielded,
                           Budget& budget)
    : pipeline_(pipeline), yielded_(std::move(yielded)), budget_(budget) {
  using enum FrameColumn::Role;
  if (yielded_.size() > kPropertiesMax) budget.fail("ERR the query yields too many names");
  if (!budget.ok()) return;
  for (const auto& [name, source, is_hidden] : pipeline.inputs) {
    if (source == PipelineInput::Source::kYielded && std::ranges::count(yielded_, name) == 0)
      budget.fail(unknown_property(name));
    column_numbers_.emplace(name, columns_.size());
    columns_.push_back({name, is_hidden ? kHidden : kShown});
  }
  for (const std::string& name : yielded_) {
    if (column_numbers_.emplace(name, columns_.size()).second) columns_.push_back({name});
  }
  if (pipeline.has_groups()) return;
  if (pipeline.load_all && !pipeline.names_only) columns_.push_back({"", kPairs});
  columns_.push_back({"", kKey});
}

Frame FrameBuilder::build(std::span<const ResultRow> rows) {
  constexpr size_t kRowSteps = 10;
  Frame frame{columns_, {}, rows.size()};
  for (FrameColumn& column : frame.columns) {
    if (budget_.take(rows.size() * sizeof(Value))) column.values.reserve(rows.size());
  }
  for (size_t i = 0; i < rows.size() && budget_.step(kRowSteps + columns_.size()); ++i)
    add_row(rows[i], frame);
  return frame;
}

void FrameBuilder::add_row(const ResultRow& row, Frame& frame) {
  constexpr size_t kValueSteps = 4;
  for (FrameColumn& column : frame.columns) column.values.emplace_back();
  pairs_.clear();
  for (const auto& [name, value] : row.values) {
    if (budget_.step(kValueSteps)) add_value(name, view_of_row_value(value), frame);
  }
  for (size_t i = 0; i < columns_.size(); ++i) {
    Value& value = frame.columns[i].values.back();
    if (is(i, PipelineInput::Source::kKey) || columns_[i].role == FrameColumn::Role::kKey)
      value = Value(row.key);
    if (is(i, PipelineInput::Source::kScore)) value = Value(row.score);
    if (columns_[i].role == FrameColumn::Role::kPairs) value = pairs_in(frame.pool);
  }
}

void FrameBuilder::add_value(Bytes name, Value value, Frame& frame) {
  const auto found = column_numbers_.find(name);
  if (found == column_numbers_.end()) {
    pairs_.insert(pairs_.end(), {Value(name), value});
    return;
  }
  if (is(found->second, PipelineInput::Source::kLowered) && value.is_string())
    value = frame.pool.copy(Value(lowered(value.string())), budget_);
  frame.columns[found->second].values.back() = value;
}

Value FrameBuilder::pairs_in(ValuePool& pool) {
  const std::span<Value> list = pool.make_list(pairs_.size(), budget_);
  std::copy_n(pairs_.begin(), list.size(), list.begin());
  return Value(list);
}

bool FrameBuilder::is(size_t column, PipelineInput::Source source) const {
  return column < pipeline_.inputs.size() && pipeline_.inputs[column].source == source;
}

}  // namespace cobnut::search::aggregation
