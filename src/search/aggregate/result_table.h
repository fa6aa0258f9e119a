// The result of an aggregation. A ResultTable owns all its bytes and never changes, so a cursor can
// keep it, and any thread can write it. Copies share the rows.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "resp/reply.h"
#include "search/budget.h"
#include "search/expression/value.h"

namespace cobnut::search {

namespace aggregation {
struct Frame;
}

// The keys of a table's rows. Each takes 4 bytes beside its name.
class KeyNames {
 public:
  KeyNames() = default;
  KeyNames(std::span<const Value> names, Budget& budget);

  size_t size() const { return ends_.size(); }
  size_t bytes() const { return text_.size() + ends_.size() * sizeof(uint32_t); }
  Bytes operator[](size_t row) const;

 private:
  std::string text_;
  std::vector<uint32_t> ends_;
};

class ResultTable {
 public:
  ResultTable();  // without rows
  ResultTable(aggregation::Frame frame, KeyNames names);

  size_t size() const;   // in rows
  size_t bytes() const;  // without the names
  const aggregation::Frame& frame() const { return *frame_; }
  const KeyNames& names() const { return *names_; }  // Groups have none.

  void drop_values();  // The size and the total stay.
  void drop_names();

 private:
  std::shared_ptr<const aggregation::Frame> frame_;
  std::shared_ptr<const KeyNames> names_;
};

// Writes the reply of FT.AGGREGATE. The reply is whole even if the budget fails meanwhile.
void write_table(Reply& reply, const ResultTable& table, Budget& budget);
// The same for up to `count` rows from `first` on. It is the first of the two elements of a
// cursor's reply.
void write_table(Reply& reply, const ResultTable& table, size_t first, size_t count,
                 Budget& budget);
// Writes one row as a map from names to values.
void write_properties(Reply& reply, const ResultTable& table, size_t row, Budget& budget);

}  // namespace cobnut::search
