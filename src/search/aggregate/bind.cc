// Finds the column of each property. Before the first GROUPBY, a name that is not in the pipeline
// may be a field that is loaded without LOAD, or a distance, which only the Finder knows.
#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include "base/hash.h"
#include "search/aggregate/pipeline.h"
#include "search/aggregate/pipeline_args.h"

namespace cobnut::search::aggregation {
namespace {

// A sort needs to order only the rows that the LIMIT after it takes.
void shorten_sorts(std::span<PipelineStep> steps) {
  for (size_t i = 1; i < steps.size(); ++i) {
    SortStep* const sort = std::get_if<SortStep>(&steps[i - 1]);
    const LimitStep* const limit = std::get_if<LimitStep>(&steps[i]);
    if (sort && limit) sort->kept_max = std::min(sort->kept_max, limit->offset + limit->count);
  }
}

class Binder {
 public:
  Binder(Pipeline& pipeline, const Definition& definition, Selection& selection)
      : pipeline_(pipeline), definition_(definition), selection_(selection) {}

  Status run() {
    selection_.load_all = pipeline_.load_all && !pipeline_.names_only;
    const bool shows_arrays = definition_.on == KeyType::kJson && !pipeline_.has_groups() &&
                              selection_.options.dialect >= kDialectOfArrays;
    for (const LoadItem& item : pipeline_.loads) {
      if (pipeline_.names_only) {
        on_demand_.emplace(item.name, item);
      } else if (!columns_.contains(item.name)) {
        load(item, Source::kValue);
        if (shows_arrays && item.source != kKeyProperty && !is_score(item.source))
          on_demand_.emplace(item.name, LoadItem{item.source, "first()" + item.name});
      }
    }
    for (PipelineStep& step : pipeline_.steps) std::visit([&](auto& kind) { bind(kind); }, step);
    shorten_sorts(pipeline_.steps);
    for (LoadItem& item : selection_.loads)
      item.as_array = selection_.options.dialect >= kDialectOfArrays && !read_.contains(item.name);
    if (!error_.empty()) return Error{error_};
    return Ok{};
  }

 private:
  using Source = PipelineInput::Source;
  enum class Reader : uint8_t { kExpression, kStep, kSort };
  enum class Seen : uint8_t { kInRows, kBySteps };

  void bind(Property& property) { property.column = column_of(property.name, Reader::kStep); }
  void bind(Formula& formula) {
    for (const std::string& name : formula.expression.properties())
      formula.columns.push_back(column_of(name, Reader::kExpression));
  }
  void bind(ApplyStep& apply) {
    bind(apply.formula);
    on_demand_.erase(apply.result.name);
    if (!columns_.contains(apply.result.name)) add(apply.result.name, Source::kValue);
    bind(apply.result);
    if (error_.empty() && !is_grouped_) pipeline_.inputs[apply.result.column].is_hidden = false;
  }
  void bind(FilterStep& filter) { bind(filter.formula); }
  void bind(LimitStep&) {}
  void bind(SortStep& sort) {
    for (Property& key : sort.keys) key.column = column_of(key.name, Reader::kSort);
  }
  void bind(GroupByStep& step) {
    for (Property& key : step.keys) bind(key);
    for (Reduction& reduction : step.reductions) {
      if (reduction.of) bind(*reduction.of);
      if (reduction.by) bind(*reduction.by);
    }
    is_grouped_ = true;
    selection_.load_all = false;  // what the steps read of it is in `loads` by now
    columns_.clear();
    for (const Property& key : step.keys) add(key.name, Source::kValue);
    for (const Reduction& reduction : step.reductions) add(reduction.name, Source::kValue);
  }

  size_t column_of(std::string name, Reader reader) {
    if (const auto found = on_demand_.find(name); found != on_demand_.end()) {
      name = found->second.name;
      if (!columns_.contains(name)) load(found->second, Source::kValue, Seen::kBySteps);
    }
    if (error_.empty() && !columns_.contains(name)) add_unlisted(name, reader);
    read_.insert(name);
    return columns_[name];
  }

  // As in Redis, an expression sees only SORTABLE fields without LOAD.
  void add_unlisted(const std::string& name, Reader reader) {
    if (is_grouped_) return fail(unknown_property(name));
    if (name == Expression::kMatchedTerms) return add_matched_terms();
    const bool is_hash = definition_.on == KeyType::kHash;
    if (name == kKeyProperty || is_score(name) || (is_hash && pipeline_.load_all))
      return load({name, name}, Source::kValue);
    const Field* const field = definition_.find(name);
    if (field == nullptr || (reader == Reader::kExpression && !field->sortable))
      return add(name, Source::kYielded);
    const bool is_lowered =
        is_hash && field->sortable && !field->unnormalized && !field->case_sensitive;
    const bool is_shown = reader != Reader::kSort || pipeline_.shows_sort_fields;
    load({name, name}, is_lowered ? Source::kLowered : Source::kValue,
         is_shown ? Seen::kInRows : Seen::kBySteps);
  }

  void add_matched_terms() {
    pipeline_.terms = selection_;
    const std::string name(Expression::kMatchedTerms);
    add(name, Source::kValue, Seen::kBySteps);
    for (const Field& field : definition_.fields) {
      if (field.type != FieldType::kText) continue;
      load({field.name, name + field.name}, Source::kValue, Seen::kBySteps);
      read_.insert(name + field.name);
    }
  }

  bool is_score(Bytes name) const { return name == kScoreProperty && selection_.with_scores; }

  void load(const LoadItem& item, Source source, Seen seen = Seen::kInRows) {
    if (item.source == kKeyProperty) return add(item.name, Source::kKey);
    if (is_score(item.source)) return add(item.name, Source::kScore);
    selection_.loads.push_back(item);
    add(item.name, source, seen);
  }

  void add(const std::string& name, Source source, Seen seen = Seen::kInRows) {
    if (columns_.size() >= kPropertiesMax) return fail("ERR a row has more than 2048 properties");
    if (!columns_.emplace(name, columns_.size()).second)
      return fail("Property " + quoted_name(name) + " specified more than once");
    if (!is_grouped_) pipeline_.inputs.push_back({name, source, seen == Seen::kBySteps});
  }

  void fail(Bytes error) {
    if (error_.empty()) error_ = error;
  }

  Pipeline& pipeline_;
  const Definition& definition_;
  Selection& selection_;
  std::unordered_map<std::string, size_t, KeyedHash> columns_;
  std::unordered_set<std::string, KeyedHash> read_;  // steps read the first value of a JSON path
  // What a step gets for an item of LOAD that the rows do not show, or show as an array.
  std::unordered_map<std::string, LoadItem, KeyedHash> on_demand_;
  bool is_grouped_ = false;
  std::string error_;
};

}  // namespace

bool Pipeline::has_groups() const {
  return std::ranges::any_of(
      steps, [](const PipelineStep& step) { return std::holds_alternative<GroupByStep>(step); });
}

Status bind_pipeline(Pipeline& pipeline, const Definition& definition, Selection& selection) {
  return Binder(pipeline, definition, selection).run();
}

std::string unknown_property(Bytes name) {
  return "Property " + quoted_name(name) + " not loaded nor in pipeline";
}

}  // namespace cobnut::search::aggregation
