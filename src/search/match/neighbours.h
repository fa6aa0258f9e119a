// KNN and VECTOR_RANGE in a snapshot. A vector store proposes candidates, and their keys give the
// exact distances. No store has the documents of an overlay, so each of these is a candidate.
// Owner: the query's thread.
#pragma once

#include <optional>
#include <vector>

#include "search/index/contents.h"
#include "search/match/matcher.h"
#include "search/segment/doc_id_set.h"

namespace cobnut::search {

// The documents that pass the conditions of a query. Dead ones may be among them.
struct Prefilter {
  std::vector<std::optional<DocIdSet>> parts;
  size_t count = 0;
};

class NeighbourSearch {
 public:
  NeighbourSearch(const VectorQuery& query, const Visibility& visibility,
                  std::optional<Prefilter> prefilter, const Measure& measure, Budget& budget);

  std::vector<Neighbour> nearest(size_t k);  // in any order
  // In any order. If the query does not name the distance, that may be only an upper bound.
  std::vector<Neighbour> within_radius();

 private:
  std::vector<VectorCandidate> candidates(size_t count, std::optional<double> radius);
  size_t drop_repeats(std::vector<VectorCandidate>& candidates) const;
  bool admits(Serial serial) const;
  std::vector<Serial> list_matches() const;
  Neighbour neighbour(Serial serial, double distance) const;
  size_t measure(std::span<const VectorCandidate> candidates, std::vector<Neighbour>& found);
  void keep_nearest(std::vector<Neighbour>& found, size_t k);

  const VectorQuery& query_;
  const Visibility& visibility_;
  const Contents& contents_;
  const std::optional<Prefilter> prefilter_;
  const Measure& measure_;
  Budget& budget_;
};

bool is_nearer(const Neighbour& a, const Neighbour& b);  // the older document wins a tie

}  // namespace cobnut::search
