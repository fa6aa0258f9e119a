#include "search/aggregate/frame.h"

namespace cobnut::search::aggregation {

void Frame::keep(std::span<const RowNumber> rows, Budget& budget) {
  size = rows.size();
  for (Column& column : columns)
    column.fill(size, budget, [&](size_t row) { return column.values[rows[row]]; });
}

void Frame::compact(Budget& budget) {
  ValuePool old = std::exchange(pool, {});
  for (Column& column : columns)
    column.fill(size, budget, [&](size_t row) { return pool.copy(column.values[row], budget); });
  old.clear(budget);
}

}  // namespace cobnut::search::aggregation
