// Where the batches of a pipeline end: at its first step that has to see all rows. A sink keeps
// only what that step needs. In a cluster each master fills its own sink, and one merges them.
// Owner: the query's thread. After a failure of the budget no function may be called.
#pragma once

#include <memory>
#include <vector>

#include "search/aggregate/steps.h"

namespace cobnut::search::aggregation {

class Sink {
 public:
  virtual ~Sink() = default;

  virtual void add(
      const Frame& batch) = 0;  // It is called at least once, and copies what it keeps.
  virtual Frame finish() = 0;   // The frame may view the sink.

  // partial() is called in place of finish(). Another sink merges its rows, in any batches.
  virtual Frame partial() = 0;
  virtual std::vector<FrameColumn> partial_columns() const = 0;  // without values
  virtual void merge(const Frame& batch) = 0;
};

// Keeps the rows that may be among the first of the sort, and leaves their sorting to the caller.
// It fails with Budget::kTooLarge when their values take more than `bytes_max`.
std::unique_ptr<Sink> keep_rows(SortStep sort, size_t bytes_max, Budget& budget);
// Gives the result of the step, which must outlive it.
std::unique_ptr<Sink> keep_groups(const GroupByStep& step, Budget& budget);

}  // namespace cobnut::search::aggregation
