// The rows between two steps of a pipeline, stored by column: 16 bytes a value, and a pool for the
// strings and lists. All of it counts in the Budget. After a failure of the budget, columns may be
// shorter than `size`. Owner: the query's thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "search/expression/value_pool.h"

namespace cobnut::search::aggregation {

using RowNumber = uint32_t;

// A vector whose room counts in a Budget while it lives. If that fails, it gets no room.
template <typename T>
class Scratch : public std::vector<T> {
 public:
  Scratch(size_t size_max, Budget& budget) : memory_(budget) {
    if (memory_.take(size_max * sizeof(T))) this->reserve(size_max);
  }

 private:
  Reservation memory_;
};

struct FrameColumn {
  enum class Role : uint8_t {
    kShown,
    kHidden,
    kPairs,  // the other fields of LOAD *, as lists of names and values
    kKey,    // the name of the row's key
  };

  std::string name = {};
  Role role = Role::kShown;
  std::vector<Value> values = {};

  size_t bytes() const { return values.capacity() * sizeof(Value); }
  void append(Value value, Budget& budget);
  // Replaces the values by make(0) to make(size - 1), which may read the old ones.
  template <typename Make>
  void fill(size_t size, Budget& budget, const Make& make) {
    std::vector<Value> made;
    if (budget.take(size * sizeof(Value))) made.reserve(size);
    for (size_t row = 0; row < size && budget.step(); ++row) made.push_back(make(row));
    budget.give_back(bytes());
    values = std::move(made);
  }
};

struct Frame {
  std::vector<FrameColumn> columns;
  ValuePool pool;
  size_t size = 0;
  uint64_t total = 0;  // the rows that there would be without LIMIT and MAX

  // Keeps these rows, in this order. A row may come twice.
  void keep(std::span<const RowNumber> rows, Budget& budget);
  // Frees the strings and lists that no row has.
  void compact(Budget& budget);
  // Frees the columns and the pool. The size and the total stay.
  void clear(Budget& budget);
  std::vector<FrameColumn> empty_columns() const;
};

}  // namespace cobnut::search::aggregation
