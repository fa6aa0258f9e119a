// Finds the documents of a snapshot that match a query, and scores them. It passes over those that
// are dead, expired or failed.
//
// The index has only approximations of vectors. So it picks candidates, and asks the caller for
// their exact distances, which come from the keys.
//
// Owner: the query's thread. Every function may yield in Budget::step(), and may fail the budget.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "search/index/index.h"
#include "search/match/match.h"
#include "search/match/scorer.h"
#include "search/query/query.h"

namespace cobnut::search {

struct IteratorProfile;

// Sets each distance to that of the key's nearest vector. They arrive as NaN, and stay so where the
// key or its vector is gone.
using Measure = std::function<void(const VectorQuery& query, std::span<Neighbour> candidates)>;

struct MatchOptions {
  int64_t now_ms = 0;
  const Slots* slots = nullptr;                 // only keys of these match
  std::optional<std::vector<KeyId>> keys = {};  // only these match; in any order
  Scorer scorer = Scorer::kNone;
  double tanh_factor = 4;               // BM25STD.TANH divides by it
  bool scores_tags = true;              // false: BM25STD takes a tag for a filter
  Measure measure = {};                 // needed for KNN and VECTOR_RANGE
  IteratorProfile* profiles = nullptr;  // for FT.PROFILE: those of the tree's nodes, in preorder
};

class Matcher {
 public:
  using Visit = std::function<void(const Match&)>;

  // Looks up the terms, and measures the candidates of each VECTOR_RANGE.
  // `root` and `budget` must outlive the matcher.
  Matcher(IndexSnapshot snapshot, const QueryNode& root, MatchOptions options, Budget& budget);
  ~Matcher();

  // -- each may be called any number of times
  void for_each(const Visit& visit);  // in the order of serials; it counts a step for each
  // The `k` nearest matches with their scores, by distance and then by serial. It ignores `knn.k`.
  std::vector<Neighbour> nearest(const VectorQuery& knn, uint64_t k);
  // The distance that a VECTOR_RANGE of the tree has measured, if the match lies in that range.
  std::optional<double> distance(const VectorQuery& range, const Match& match) const;
  // Whether a document outside of the snapshot matches the tree. It reads no key.
  bool test(const Document& document);

 private:
  class Search;
  std::unique_ptr<Search> search_;
};

// To the nearest of the document's vectors. NaN: it has none.
double distance_of(const Definition& definition, const VectorQuery& query,
                   const Document& document);

}  // namespace cobnut::search
