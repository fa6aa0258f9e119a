// Runs one search in a view: it chooses between a scan and a walk, and returns the candidates.
//
// Owner: the query's thread. It takes no lock.
#pragma once

#include <vector>

#include "search/budget.h"
#include "search/vector/candidates.h"
#include "search/vector/generation.h"
#include "search/vector/quantizer.h"

namespace cobnut::search::ann {

// REQUIRES: the search has its ef and its epsilon, and a radius or a count above 0.
std::vector<VectorCandidate> probe(const Quantizer& quantizer, const Generation::View& view,
                                   const VectorSearch& search, const VectorFilter& filter,
                                   Budget& budget);

}  // namespace cobnut::search::ann
