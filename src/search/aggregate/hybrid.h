// FT.HYBRID: the best matches of a text query and of a vector query are fused into one ranking,
// which passes through the pipeline of an aggregation. A request owns its data. Any thread.
#pragma once

#include "search/aggregate/aggregate.h"

namespace cobnut::search {

struct HybridRequest : RequestOptions {
  struct Plan;
  std::shared_ptr<const Plan> plan;
};

// `args` are those after the name of the index.
Result<HybridRequest> parse_hybrid(std::span<const Bytes> args, const Definition& definition,
                                   const QueryOptions& defaults);
// It calls the finder twice.
ResultTable run_hybrid(const HybridRequest& request, const Definition& definition, Finder& finder,
                       Budget& budget);
void write_hybrid(Reply& reply, const ResultTable& table, double elapsed_ms, Budget& budget);

// WITHCURSOR fuses nothing: each of the two queries gets a cursor over its keys and scores.
struct HybridSides {
  ResultTable search, vsim;
};
HybridSides run_hybrid_sides(const HybridRequest& request, Finder& finder, Budget& budget);
void write_hybrid_cursors(Reply& reply, int64_t search_cursor, int64_t vsim_cursor);

}  // namespace cobnut::search
