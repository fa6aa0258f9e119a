// A node of a query, with what it has found in the segments of one snapshot. Terms are looked up
// once and in all segments together, since a score needs to know how many documents have them.
// Owner: the query's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "search/budget.h"
#include "search/match/match.h"
#include "search/match/scoring.h"
#include "search/query/query.h"

namespace cobnut::search {

struct IteratorProfile;

struct Clause {
  static constexpr size_t kTermsMax = 100'000;  // most terms that one pattern may match

  struct List {
    Bytes postings;
    uint32_t part;
    uint32_t term;  // an index into `idfs`
  };

  bool has_words() const {
    return node->kind == QueryNode::Kind::kTerm || node->kind == QueryNode::Kind::kTermPattern;
  }
  bool has_tags() const {
    return node->kind == QueryNode::Kind::kTag || node->kind == QueryNode::Kind::kTagPattern;
  }

  const QueryNode* node;
  std::vector<Clause> children = {};
  std::vector<List> lists = {};   // by part
  std::vector<double> idfs = {};  // empty: the score needs none
  // The documents of a VECTOR_RANGE, by serial. Until they are known, every document matches.
  std::optional<std::vector<Neighbour>> neighbours = {};
  IteratorProfile* profile = nullptr;
};

// `profiles` is null, or has an entry for each node of the tree, in preorder.
Clause look_up(const QueryNode& root, const Contents& contents, const Scoring& scoring,
               IteratorProfile* profiles, Reservation& memory, Budget& budget);

}  // namespace cobnut::search
