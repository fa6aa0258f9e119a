// The query of a selection, parsed and joined with its FILTER and GEOFILTER options.
// Owner: the query's thread.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "search/match/scorer.h"
#include "search/query/query.h"
#include "search/run/selection.h"

namespace cobnut::search {

struct PreparedQuery : Query {
  Scorer scorer = Scorer::kNone;
  // The range queries in the tree that yield a distance.
  std::vector<const VectorQuery*> named_ranges = {};
  // The name of the KNN distance, followed by the names of the ranges' distances.
  std::vector<std::string> distance_names = {};
  bool has_vectors = false;
};

Result<PreparedQuery> prepare_query(const Selection& selection, const Definition& definition,
                                    Budget& budget);

// Whether the query parses. The selection keeps the result for prepare_query(). REQUIRES: its query
// and its options do not change afterwards, and the definition outlives it.
bool parse_ahead(Selection& selection, const Definition& definition, Budget& budget);

}  // namespace cobnut::search
