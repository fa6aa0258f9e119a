// The functions of REDUCE. Each sees all rows of one group at once, so all are exact. Any thread.
#pragma once

#include "search/aggregate/order.h"

namespace cobnut::search::aggregation {

struct Group {
  std::span<const RowNumber> rows;  // at least one, ascending
  std::span<const Value> values;    // the reduced column
  SortKey by;                       // of FIRST_VALUE; may be empty
  double parameter;                 // of QUANTILE and RANDOM_SAMPLE
  ValuePool& pool;
  Budget& budget;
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
  Value (*reduce)(const Group&);
};

const Reducer* find_reducer(Bytes name);  // nullptr: there is none

}  // namespace cobnut::search::aggregation
