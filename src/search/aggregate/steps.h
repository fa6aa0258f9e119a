// The steps of a pipeline. The parser gives them names of properties, and bind_pipeline() adds
// their columns. A step then turns one Frame into the next. Any thread.
#pragma once

#include <optional>
#include <variant>

#include "search/aggregate/reducers.h"
#include "search/expression/expression.h"

namespace cobnut::search::aggregation {

struct Property {
  std::string name;         // without "@"
  bool descending = false;  // where rows are sorted by it
  size_t column = 0;
};

struct Formula {
  Expression expression;
  std::vector<size_t> columns = {};  // the column of each property in the expression
};

struct ApplyStep {
  Formula formula;
  Property result;
};

struct FilterStep {
  Formula formula;
};

struct SortStep {
  std::vector<Property> keys;
  uint64_t kept_max = UINT64_MAX;
};

struct LimitStep {
  uint64_t offset = 0, count = 10;
};

struct Reduction {
  const Reducer* reducer = nullptr;
  std::optional<Property> of, by;
  double parameter = 0;
  std::string name;
};

// Its frame has a column for each key, and then one for each reduction.
struct GroupByStep {
  std::vector<Property> keys;
  std::vector<Reduction> reductions;
};

using PipelineStep = std::variant<ApplyStep, FilterStep, SortStep, LimitStep, GroupByStep>;

inline bool is_row_by_row(const PipelineStep& step) {
  return std::holds_alternative<ApplyStep>(step) || std::holds_alternative<FilterStep>(step);
}

void run_step(const PipelineStep& step, Frame& frame, Budget& budget);

}  // namespace cobnut::search::aggregation
