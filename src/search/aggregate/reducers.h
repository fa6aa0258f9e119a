// The functions of REDUCE. All are exact. So QUANTILE keeps each number, and TOLIST and the counts
// of distinct values keep each distinct one. The others do not grow with the rows.
#pragma once

#include <memory>

#include "search/aggregate/order.h"

namespace cobnut::search::aggregation {

// One reduction for all groups. These are numbered from 0, in the order in which they first come.
// Owner: the query's thread.
class Accumulator {
 public:
  struct Options {
    double parameter;  // the quantile for QUANTILE, or the size for RANDOM_SAMPLE
    bool descending;   // the sort direction for FIRST_VALUE
    Budget& budget;
  };
  struct Item {
    Value value;
    Value extra = {};  // In a row it is the BY of FIRST_VALUE.
  };

  virtual ~Accumulator() = default;

  virtual void add(size_t group, Item row) = 0;
  // This or state() is called once for a group. What they return may view the accumulator.
  virtual Value result(size_t group, ValuePool& pool) = 0;

  // A state stands for all rows so far. Most can be added like one row. merge() accepts any values,
  // since they come from another node.
  virtual Item state(size_t group, ValuePool& pool) { return {result(group, pool)}; }
  virtual void merge(size_t group, Item state) { add(group, state); }
};

struct Reducer {
  enum class Arguments : uint8_t {
    kNone,
    kProperty,
    kFraction,  // this and the next two follow a property
    kCount,
    kOrder,
  };

  Bytes name;
  Arguments arguments;
  std::unique_ptr<Accumulator> (*make)(const Accumulator::Options&);
};

const Reducer* find_reducer(Bytes name);  // nullptr: there is none

}  // namespace cobnut::search::aggregation
