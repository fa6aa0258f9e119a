// What parse_hybrid() hands to run_hybrid(). Plain data.
#pragma once

#include "search/aggregate/hybrid.h"
#include "search/aggregate/pipeline.h"

namespace cobnut::search {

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

}  // namespace cobnut::search
