// Walks over the documents of one segment that match a clause, dead ones included.
//
// A walker either leads, by seek(), or is probed, by contains(). An intersection lets its rarest
// child lead and probes the others. So a wide range or a negation beside a rare tag costs one test
// for each document of that tag.
//
// Owner: the query's thread. After the budget has failed, a walker ends early.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "search/match/clause.h"
#include "search/match/proximity.h"

namespace cobnut::search {

class Walker {
 public:
  virtual ~Walker() = default;

  // -- A caller uses only one of these two, with ordinals that rise beyond the last answer.
  virtual Ordinal seek(Ordinal target) = 0;  // the first match from there on, or kNoOrdinal
  virtual bool contains(Ordinal ordinal) = 0;

  // -- These describe the document that has just matched.
  double score(Ordinal ordinal) { return weight * unweighted_score(ordinal); }
  virtual void add_positions(Positions&) {}
  virtual double distance_penalty() { return 1; }

  double weight = 1;
  size_t estimate = 0;  // at least the number of matches

 private:
  virtual double unweighted_score(Ordinal ordinal) = 0;
};

using WalkerPtr = std::unique_ptr<Walker>;  // null: nothing matches

// What all walkers of one segment share. It must outlive them.
struct WalkContext {
  uint32_t part;
  const Segment& segment;
  const Scoring& scoring;
  Budget& budget;
};

WalkerPtr walk(const Clause& clause, const WalkContext& context);

}  // namespace cobnut::search
