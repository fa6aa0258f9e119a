// Walks over the documents of one segment that match a clause, dead ones included.
//
// An iterator either leads, by seek(), or is probed, by contains(). An intersection lets its rarest
// child lead and probes the others. So a wide range or a negation beside a rare tag costs one test
// for each document of that tag.
//
// Owner: the query's thread. After the budget has failed, an iterator ends early.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "search/match/clause.h"
#include "search/match/proximity.h"

namespace cobnut::search {

class DocIterator {
 public:
  virtual ~DocIterator() = default;

  // -- A caller uses only one of these two, with doc ids that rise beyond the last answer.
  virtual DocId seek(DocId target) = 0;  // the first match from there on, or kNoDocId
  virtual bool contains(DocId doc_id) = 0;

  // -- These describe the document that has just matched.
  double score(DocId doc_id) { return weight * unweighted_score(doc_id); }
  virtual void add_positions(Positions&) {}
  virtual double distance_penalty() { return 1; }

  double weight = 1;
  size_t size_hint = 0;  // at least the number of matches

 private:
  virtual double unweighted_score(DocId doc_id) = 0;
};

using DocIteratorPtr = std::unique_ptr<DocIterator>;  // null: nothing matches

// What all iterators of one segment share. It must outlive them.
struct IteratorContext {
  uint32_t part;
  const Segment& segment;
  const Scoring& scoring;
  Budget& budget;
};

DocIteratorPtr iterate(const Clause& clause, const IteratorContext& context);

// ---- leaf_iterators.cc: the iterators that read a segment, which iterate() combines

DocIteratorPtr iterate_all(const IteratorContext& context);
DocIteratorPtr iterate_postings(const Clause& clause, const Clause::List& list,
                                const IteratorContext& context);
DocIteratorPtr iterate_numbers(const QueryNode& node,
                               const IteratorContext& context);  // a range or a circle
DocIteratorPtr iterate_neighbours(std::span<const Neighbour> by_serial,
                                  const IteratorContext& context);

}  // namespace cobnut::search
