// FT.AGGREGATE: the matches of a query pass through the steps of a pipeline.
// A request owns its data. Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "search/aggregate/pipeline.h"
#include "search/aggregate/result_table.h"
#include "search/budget.h"
#include "search/run/selection.h"

namespace cobnut::search {

struct Definition;
struct QueryOptions;
class Finder;

struct CursorOptions {
  size_t count = 1000;  // rows of one read; at least 1
  std::optional<int64_t> idle_ms_max;
};

struct RequestOptions {
  std::optional<uint64_t> timeout_ms;
  std::optional<CursorOptions> cursor;
};

// A request in the form that other masters get, and that a cursor keeps.
struct Recipe {
  std::vector<std::string> argv;
  bool names_only = false;                // see Pipeline
  uint64_t table_bytes_max = UINT64_MAX;  // see PipelineRun
  QueryOptions defaults = {};

  size_t bytes() const;
};

struct AggregateRequest : RequestOptions {
  struct Plan {
    Selection selection;
    aggregation::Pipeline pipeline;
  };
  std::shared_ptr<const Plan> plan;
  Recipe recipe;
};

// `args` are those after the name of the index.
Result<AggregateRequest> parse_aggregate(std::span<const Bytes> args, const Definition& definition,
                                         const QueryOptions& defaults);
Result<AggregateRequest> parse_recipe(Recipe recipe, const Definition& definition);

// For a table that has only names. This selects those keys of a page that still match.
Selection select_page(const AggregateRequest& request, const ResultTable& table, size_t first,
                      size_t count, Budget& budget);
// This puts their rows into the order of the page, and runs APPLY and FILTER. The total stays.
ResultTable rebuild_page(const AggregateRequest& request, const Definition& definition,
                         const Selection& page, ResultRows rows, Budget& budget);

}  // namespace cobnut::search
