#include "search/aggregate/pipeline.h"

#include <algorithm>
#include <unordered_map>

#include "base/hash.h"
#include "search/aggregate/matched_terms.h"
#include "search/aggregate/words.h"
#include "search/text/unicode.h"

namespace cobnut::search::aggregation {
namespace {

// Turns rows into a frame. Its columns are the inputs, the yielded names that no step reads, and
// the pairs of LOAD *.
class FrameBuilder {
 public:
  FrameBuilder(const Pipeline& pipeline, Budget& budget) : pipeline_(pipeline), budget_(budget) {}

  Frame build(Rows& rows) {
    frame_.size = rows.rows.size();
    frame_.total = rows.total;
    add_columns(rows.distance_names);
    for (Row& waiting : rows.rows) {
      if (!budget_.step(kRowSteps + frame_.columns.size())) break;
      const Row row = std::move(waiting);  // is freed here, between two steps
      add_row(row);
      budget_.give_back(std::min(row.bytes(), budget_.bytes()));
    }
    rows.rows = std::vector<Row>();
    return std::move(frame_);
  }

 private:
  using Source = Input::Source;
  static constexpr size_t kRowSteps = 10, kValueSteps = 4;

  void add_columns(std::span<const std::string> yielded) {
    if (yielded.size() > kPropertiesMax) return budget_.fail("ERR the query yields too many names");
    for (const auto& [name, source] : pipeline_.inputs) {
      if (source == Source::kYielded && std::count(yielded.begin(), yielded.end(), name) == 0)
        return budget_.fail(unknown_property(name));
      numbers_.emplace(name, frame_.columns.size());
      add_column(name, source == Source::kHidden ? Column::Role::kHidden : Column::Role::kShown);
    }
    for (const std::string& name : yielded) {
      if (numbers_.emplace(name, frame_.columns.size()).second)
        add_column(name, Column::Role::kShown);
    }
    if (pipeline_.load_all) add_column("", Column::Role::kPairs);
  }

  void add_column(const std::string& name, Column::Role role) {
    frame_.columns.push_back({name, role});
    if (budget_.take(frame_.size * sizeof(Value)))
      frame_.columns.back().values.reserve(frame_.size);
  }

  void add_row(const Row& row) {
    for (Column& column : frame_.columns) column.values.emplace_back();
    pairs_.clear();
    for (const auto& [name, value] : row.values) {
      if (budget_.step(kValueSteps)) add_value(name, view(value));
    }
    for (size_t i = 0; i < pipeline_.inputs.size(); ++i) {
      if (is(i, Source::kKey)) set(i, Value(row.key));
      if (is(i, Source::kScore)) set(i, Value(row.score));
    }
    if (pipeline_.load_all) set(frame_.columns.size() - 1, Value(pairs_));
  }

  void add_value(Bytes name, Value value) {
    const auto found = numbers_.find(name);
    if (found == numbers_.end()) {
      pairs_.insert(pairs_.end(), {Value(name), value});
    } else if (is(found->second, Source::kLowered) && value.is_string()) {
      set(found->second, Value(lowered(value.string())));
    } else {
      set(found->second, value);
    }
  }

  static Value view(const RowValue& value) {
    if (value.kind == RowValue::Kind::kNull) return Value::null();
    if (value.kind == RowValue::Kind::kText) return Value(value.text);
    const bool is_rounded = parse_double(value.text) != value.number;  // as a distance is
    return is_rounded ? Value(value.number) : Value::exact(value.number);
  }
  bool is(size_t column, Source source) const {
    return column < pipeline_.inputs.size() && pipeline_.inputs[column].source == source;
  }
  void set(size_t column, Value value) {
    frame_.columns[column].values.back() = frame_.pool.copy(value, budget_);
  }

  const Pipeline& pipeline_;
  Budget& budget_;
  Frame frame_;
  std::unordered_map<Bytes, size_t, KeyedHash> numbers_;  // of the columns
  std::vector<Value> pairs_;
};

bool has_groups(const Pipeline& pipeline) {
  return std::any_of(pipeline.steps.begin(), pipeline.steps.end(),
                     [](const Step& step) { return std::holds_alternative<GroupBy>(step); });
}

void move_to_front(std::span<const std::string> names, Frame& frame) {
  auto front = frame.columns.begin();
  for (const std::string& name : names) {
    const auto found = std::find_if(front, frame.columns.end(),
                                    [&](const Column& column) { return column.name == name; });
    if (found != frame.columns.end()) std::rotate(front++, found, found + 1);
  }
}

}  // namespace

Table run_pipeline(const Pipeline& pipeline, const Definition& definition, Rows rows,
                   Budget& budget) {
  Frame frame = FrameBuilder(pipeline, budget).build(rows);
  if (pipeline.terms && budget.ok()) find_matched_terms(*pipeline.terms, definition, frame, budget);
  for (const Step& step : pipeline.steps) run_step(step, frame, budget);
  // The budget bounds the reply too: each row repeats the names, and now has its own strings.
  if (!pipeline.steps.empty()) frame.compact(budget);
  for (const Column& column : frame.columns) budget.take(column.name.size() * frame.size);
  if (!budget.ok()) return {};
  if (!has_groups(pipeline)) move_to_front(rows.distance_names, frame);
  return Table(std::move(frame));
}

std::string unknown_property(Bytes name) {
  return "Property " + quoted_name(name) + " not loaded nor in pipeline";
}

}  // namespace cobnut::search::aggregation
