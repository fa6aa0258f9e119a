#include "search/aggregate/frame.h"

namespace cobnut::search::aggregation {

// It grows in steps, since copying a long column at once would hold the loop.
void FrameColumn::append(Value value, Budget& budget) {
  if (values.size() == values.capacity()) {
    const size_t capacity = values.size() + values.size() / 2 + 16;
    if (!budget.take(capacity * sizeof(Value))) return;
    std::vector<Value> grown;
    grown.reserve(capacity);
    for (size_t i = 0; i < values.size() && budget.step(); ++i) grown.push_back(values[i]);
    budget.give_back(bytes());
    values = std::move(grown);
  }
  values.push_back(value);
}

void Frame::keep(std::span<const RowNumber> rows, Budget& budget) {
  size = rows.size();
  for (FrameColumn& column : columns)
    column.fill(size, budget, [&](size_t row) { return column.values[rows[row]]; });
}

void Frame::compact(Budget& budget) {
  ValuePool old = std::exchange(pool, {});
  for (FrameColumn& column : columns)
    column.fill(size, budget, [&](size_t row) { return pool.copy(column.values[row], budget); });
  old.clear(budget);
}

void Frame::clear(Budget& budget) {
  for (const FrameColumn& column : std::exchange(columns, {})) budget.give_back(column.bytes());
  pool.clear(budget);
}

std::vector<FrameColumn> Frame::empty_columns() const {
  std::vector<FrameColumn> empty;
  empty.reserve(columns.size());
  for (const FrameColumn& column : columns) empty.push_back({column.name, column.role});
  return empty;
}

}  // namespace cobnut::search::aggregation
