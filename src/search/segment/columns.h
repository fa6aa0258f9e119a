// The values of one field in one segment, by document. A document without a value costs nothing.
// One thread fills a column, by add() or by append(). After finish() any thread may read it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "search/segment/encoding.h"

namespace cobnut::search {

// For each document of a segment, its doc id after a merge. kNoDocId: it is left out.
using Renumbering = std::vector<DocId>;

// Numbers, or points as their geohashes. Cost: 16 bytes a value.
class NumberColumn {
 public:
  void add(DocId owner, double value);
  void append(const NumberColumn& other, const Renumbering& renumbering, Budget& budget);
  void finish(Budget& budget);

  std::span<const double> of(DocId owner) const;
  std::span<const uint32_t> between(double min, double max) const;  // indexes; both ends count
  DocId owner_at(uint32_t index) const { return owners_[index]; }
  double value_at(uint32_t index) const { return values_[index]; }

  size_t size() const { return values_.size(); }
  size_t bytes() const { return heap_bytes(owners_) + heap_bytes(values_) + heap_bytes(sorted_); }

 private:
  auto by_value(Budget& budget) const;

  std::vector<DocId> owners_;  // ascending
  std::vector<double> values_;
  std::vector<uint32_t> sorted_;  // the indexes of both, by value
};

// The first value of a SORTABLE text or tag. Cost: 8 bytes beside each.
class StringColumn {
 public:
  void add(DocId owner, Bytes value);
  void append(const StringColumn& other, const Renumbering& renumbering, Budget& budget);
  void finish(Budget& budget);

  std::optional<Bytes> of(DocId owner) const;
  size_t bytes() const { return heap_bytes(owners_) + heap_bytes(ends_) + heap_bytes(values_); }

 private:
  Bytes value_at(size_t index) const;

  std::vector<DocId> owners_;   // ascending
  std::vector<uint32_t> ends_;  // offsets into values_
  std::string values_;
};

}  // namespace cobnut::search
