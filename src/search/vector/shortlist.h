// Collects the documents that may be among the K nearest, or within a radius.
//
// A document cannot be among the K nearest if K others have upper bounds below its lower bound.
// Owner: one query. Cost: 16 bytes a candidate, counted in the budget.
#pragma once

#include <cstddef>
#include <vector>

#include "search/budget.h"
#include "search/vector/candidates.h"

namespace cobnut::search::ann {

class Shortlist {
 public:
  Shortlist(const VectorSearch& search, Budget& budget);

  bool wants(float lower) const { return lower <= limit_; }
  void add(VectorCandidate candidate);    // REQUIRES: wants() it
  std::vector<VectorCandidate> finish();  // by rising lower bound, and then by serial

 private:
  void drop_unwanted();
  void make_room();

  const size_t count_;  // 0 for a range
  Budget& budget_;
  double limit_;
  std::vector<float> uppers_;  // a heap of the count_ lowest upper bounds, the highest first
  std::vector<VectorCandidate> candidates_;
};

}  // namespace cobnut::search::ann
