// The result of an aggregation. A Table owns all its bytes and never changes, so a cursor can keep
// it, and any thread can write it. Copies share the rows.
#pragma once

#include <cstddef>
#include <memory>

#include "resp/reply.h"
#include "search/budget.h"

namespace cobnut::search {

namespace aggregation {
struct Frame;
}

class Table {
 public:
  Table();  // without rows
  explicit Table(aggregation::Frame frame);

  size_t size() const;  // in rows
  size_t bytes() const;
  const aggregation::Frame& frame() const { return *frame_; }

 private:
  std::shared_ptr<const aggregation::Frame> frame_;
};

// Writes the reply of FT.AGGREGATE. The reply is whole even if the budget fails meanwhile.
void write_table(Reply& reply, const Table& table, Budget& budget);
// The same for up to `count` rows from `first` on. It is the first of the two elements of a
// cursor's reply.
void write_table(Reply& reply, const Table& table, size_t first, size_t count, Budget& budget);
// Writes one row as a map from names to values.
void write_properties(Reply& reply, const Table& table, size_t row, Budget& budget);

}  // namespace cobnut::search
