// FT.AGGREGATE: the matches of a query pass through the steps of a pipeline.
// A request owns its data. Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "search/aggregate/table.h"
#include "search/budget.h"

namespace cobnut::search {

struct Definition;
class Finder;

struct CursorOptions {
  size_t count = 1000;  // rows of one read; at least 1
  std::optional<int64_t> idle_ms_max;
};

struct RequestOptions {
  std::optional<uint64_t> timeout_ms;
  std::optional<CursorOptions> cursor;
};

struct AggregateRequest : RequestOptions {
  struct Plan;
  std::shared_ptr<const Plan> plan;
};

// `words` are those after the name of the index.
Result<AggregateRequest> parse_aggregate(std::span<const Bytes> words, const Definition& definition,
                                         int default_dialect);
Table run_aggregate(const AggregateRequest& request, const Definition& definition, Finder& finder,
                    Budget& budget);

}  // namespace cobnut::search
