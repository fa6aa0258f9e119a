// FT.HYBRID: the best matches of a text query and of a vector query are fused into one ranking,
// which passes through the pipeline of an aggregation. A request owns its data. Any thread.
#pragma once

#include "search/aggregate/aggregate.h"

namespace cobnut::search {

struct HybridRequest : RequestOptions {
  struct Plan;
  std::shared_ptr<const Plan> plan;
};

// What parse_hybrid() hands to run_hybrid().
struct HybridRequest::Plan {
  // The vector query yields its distance under this name, as the first value of a row.
  static constexpr char kDistanceName[] = "__vsim_distance";

  struct Side {
    Selection selection;
    std::string score_name;  // the name from YIELD_SCORE_AS, or empty
    double weight;           // this side's weight in a LINEAR combination
  };

  Side search{{}, {}, 0.3}, vsim{{}, {}, 0.7};
  DistanceMetric metric = DistanceMetric::kL2;
  bool is_linear = false;  // else reciprocal rank fusion
  double rank_constant = 60;
  bool is_ranked = true;  // NOSORT clears it
  aggregation::Pipeline pipeline;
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
