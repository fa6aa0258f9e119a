// GROUPBY keeps the keys of each group, and what its reducers need. It keeps no rows.
// A partial frame has a column for each key, and two for each reduction.
#include "search/aggregate/sink.h"
#include "search/aggregate/stored_values.h"
#include "search/run/selection.h"

namespace cobnut::search::aggregation {
namespace {

// A row with a list belongs to the group of each element.
std::span<const Value> group_keys(const Value& value) {
  static const Value kNull = Value::null();
  if (value.is_missing() || (value.is_list() && value.list().empty())) return {&kNull, 1};
  return value.is_list() ? value.list() : std::span(&value, 1);
}

class Groups final : public Sink {
 public:
  Groups(const GroupByStep& step, Budget& budget)
      : step_(step),
        budget_(budget),
        keys_(step.keys.size(), budget),
        choices_(step.keys.size()),
        tuple_(step.keys.size()) {
    for (const Reduction& reduction : step.reductions) {
      const bool descending = reduction.by && reduction.by->descending;
      accumulators_.push_back(reduction.reducer->make({reduction.parameter, descending, budget}));
    }
  }

  void add(const Frame& batch) override {
    for (size_t row = 0; row < batch.size && budget_.ok(); ++row) {
      const auto read = [&](const std::optional<Property>& property) {
        return property ? batch.columns[property->column].values[row] : Value();
      };
      for (size_t i = 0; i < choices_.size(); ++i)
        choices_[i] = group_keys(batch.columns[step_.keys[i].column].values[row]);
      update_groups([&](size_t group, size_t i) {
        accumulators_[i]->add(group, {read(step_.reductions[i].of), read(step_.reductions[i].by)});
      });
    }
  }

  // The groups come in the order of their keys.
  Frame finish() override {
    Frame frame = frame_of_keys();
    for (size_t i = 0; i < accumulators_.size(); ++i) {
      frame.columns.push_back({step_.reductions[i].name});
      frame.columns.back().fill(frame.size, budget_, [&](size_t group) {
        return accumulators_[i]->result(group, frame.pool);
      });
    }
    std::vector<SortKey> keys(step_.keys.size());
    for (size_t i = 0; i < keys.size(); ++i) keys[i].values = frame.columns[i].values;
    frame.keep(SortedRows(keys, frame.size, budget_), budget_);
    return frame;
  }

  Frame partial() override {
    Frame frame = frame_of_keys();
    for (const std::unique_ptr<Accumulator>& accumulator : accumulators_) {
      FrameColumn values, extras;
      values.fill(frame.size, budget_, [&](size_t group) {
        const Accumulator::Item state = accumulator->state(group, frame.pool);
        extras.append(state.extra, budget_);
        return state.value;
      });
      frame.columns.push_back(std::move(values));
      frame.columns.push_back(std::move(extras));
    }
    return frame;
  }

  std::vector<FrameColumn> partial_columns() const override {
    return std::vector<FrameColumn>(step_.keys.size() + 2 * step_.reductions.size());
  }

  void merge(const Frame& batch) override {
    const auto states = std::span(batch.columns).subspan(choices_.size());
    for (size_t row = 0; row < batch.size && budget_.ok(); ++row) {
      for (size_t i = 0; i < choices_.size(); ++i)
        choices_[i] = group_keys(batch.columns[i].values[row]);
      update_groups([&](size_t group, size_t i) {
        accumulators_[i]->merge(group, {states[2 * i].values[row], states[2 * i + 1].values[row]});
      });
    }
  }

 private:
  // Calls update(group, reduction) for each combination of the choices.
  template <typename Update>
  void update_groups(const Update& update) {
    size_t count = 1;
    for (const std::span<const Value> choice : choices_) {
      count *= choice.size();
      if (count > kRowsMax)
        return budget_.fail("ERR GROUPBY puts one row into more than 1000000 groups");
    }
    for (size_t combination = 0; combination < count && budget_.step(); ++combination) {
      for (size_t i = 0, rest = combination; i < tuple_.size(); rest /= choices_[i++].size())
        tuple_[i] = choices_[i][rest % choices_[i].size()];
      const size_t group = keys_.insert(tuple_);
      for (size_t i = 0; i < accumulators_.size() && budget_.step(); ++i) update(group, i);
    }
  }

  Frame frame_of_keys() {
    Frame frame;
    frame.total = frame.size = keys_.size();
    for (size_t i = 0; i < step_.keys.size(); ++i) {
      frame.columns.push_back({step_.keys[i].name});
      frame.columns.back().fill(frame.size, budget_,
                                [&](size_t group) { return keys_.at(group, i); });
    }
    return frame;
  }

  const GroupByStep& step_;
  Budget& budget_;
  TupleSet keys_;  // numbers the groups
  std::vector<std::unique_ptr<Accumulator>> accumulators_;
  std::vector<std::span<const Value>> choices_;  // what the current row has for each key
  std::vector<Value> tuple_;
};

}  // namespace

std::unique_ptr<Sink> keep_groups(const GroupByStep& step, Budget& budget) {
  return std::make_unique<Groups>(step, budget);
}

}  // namespace cobnut::search::aggregation
