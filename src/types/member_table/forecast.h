// A histogram of the elements that an empty MemberTable is about to receive. It counts elements and
// bytes by hash prefix. MemberTable::prepare() uses it to allocate each leaf once, at its final
// size, so that filling the table splits and moves no leaves. For RESTORE, that halves the cost of
// inserting.
//
// The Forecast is only a hint. The caller still inserts the elements afterwards, and may insert
// different ones. It takes about one byte per element. Owner: the thread that owns the table.
#pragma once

#include <vector>

#include "types/member_table/member_table.h"

namespace cobnut {

class MemberTable::Forecast {
 public:
  // `elements` and `bytes` estimate the number of elements and the total size of their keys and
  // values. A bad estimate only costs time.
  Forecast(const MemberTable& table, size_t elements, size_t bytes);

  void add(Bytes key, size_t value_bytes);  // counts one element that has no TTL

 private:
  friend class MemberTable;
  // Totals for one hash prefix. sum_up() turns them into prefix sums, so that totals_[i] covers all
  // hash prefixes below i.
  struct Total {
    uint64_t elements = 0;
    uint64_t bytes = 0;  // total size of the elements' leaf records
  };

  void sum_up();
  // Returns the totals of the hashes that share the first `depth` bits of `prefix`.
  // REQUIRES: depth <= depth_, and sum_up() was called.
  Total total(uint64_t prefix, unsigned depth) const;

  const MemberTable& table_;
  unsigned depth_ = 0;  // number of hash bits that index totals_
  std::vector<Total> totals_;
};

}  // namespace cobnut
