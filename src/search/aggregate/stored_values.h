// Copies of values that outlive their batch. They count in the Budget while they live, and are void
// once it has failed. Owner: the query's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "search/budget.h"
#include "search/expression/value_pool.h"

namespace cobnut::search::aggregation {

// A list of values. Those that were replaced take at most as much memory as the others.
class StoredValues {
 public:
  explicit StoredValues(Budget& budget) : budget_(budget), memory_(budget) {}
  ~StoredValues() { pool_.clear(budget_); }

  size_t size() const { return values_.size(); }
  Value operator[](size_t i) const { return values_[i]; }  // valid until the next replace()
  void append(Value value);
  void replace(size_t i, Value value);

 private:
  Budget& budget_;
  Reservation memory_;
  std::deque<Value> values_;
  ValuePool pool_;
  size_t replaced_bytes_ = 0;  // an estimate
};

// Numbers distinct tuples as they arrive. Each takes up to 22 bytes beside its values.
class TupleSet {
 public:
  TupleSet(size_t width, Budget& budget)
      : width_(width), budget_(budget), memory_(budget), values_(budget) {}

  size_t size() const { return size_; }
  size_t insert(std::span<const Value> tuple);  // Returns its number. REQUIRES: it has no list.
  Value at(size_t number, size_t i) const { return values_[number * width_ + i]; }

 private:
  struct Slot {
    static constexpr uint32_t kEmpty = UINT32_MAX;
    uint32_t hash = 0, number = kEmpty;
  };

  bool equals(size_t number, std::span<const Value> tuple) const;
  bool grow();

  const size_t width_;
  Budget& budget_;
  Reservation memory_;
  StoredValues values_;
  std::vector<Slot> slots_;  // with linear probing
  size_t size_ = 0;
};

}  // namespace cobnut::search::aggregation
