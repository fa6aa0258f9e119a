// Sorts rows for SORTBY, for GROUPBY and for the reducers of distinct values. It is a stable merge
// sort, since std::sort cannot stop when the budget fails. Keeping the first k of n rows costs
// O(n log k) comparisons and 8n bytes. Owner: the query's thread.
#pragma once

#include "search/aggregate/frame.h"

namespace cobnut::search::aggregation {

struct SortKey {
  std::span<const Value> values;  // one value for each row
  bool descending = false;        // nulls come last either way
};

int compare_keys(Value a, Value b, bool descending);

// The first `kept_max` of the rows 0 to size - 1. It is empty if the budget fails.
class SortedRows : public Scratch<RowNumber> {
 public:
  SortedRows(std::span<const SortKey> keys, size_t size, Budget& budget,
             size_t kept_max = SIZE_MAX);
};

}  // namespace cobnut::search::aggregation
