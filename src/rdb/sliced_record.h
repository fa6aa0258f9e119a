// The record of a key with a large collection, made in slices while clients go on writing. Together
// the slices are an ordinary record of the key as it was when this object was made.
//
// A hash, a set or a sorted set is followed member by member (sliced_members.h), and any other
// collection block by block (frozen_value.h). Owner: the thread that holds the shard in which the
// key was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "keyspace/keyspace.h"
#include "rdb/key_records.h"

namespace cobnut::rdb {

class SlicedRecord {
 public:
  // Whether the value is large, and can be copied in slices. O(1).
  static bool suits(const Entry& entry, Keyspace& home);

  // Is told by how many bytes the memory that the record keeps has grown or shrunk.
  using Charge = std::function<void(int64_t bytes)>;
  // Members that have expired at `now_ms` are left out. If all have, the only slice is empty.
  // REQUIRES: suits().
  static std::unique_ptr<SlicedRecord> of(Bytes key, const Entry& entry, const Keyspace& home,
                                          int64_t now_ms, const FileForm& form, Charge charge);
  // It needs no shard. REQUIRES: the last slice was taken, or abandon() was called.
  virtual ~SlicedRecord() = default;

  // Makes the next slice in about so many microseconds. All but the last are is_cut().
  // REQUIRES: `slice` is empty.
  virtual void take_slice(int64_t budget_us, KeyRecords* slice) = 0;
  virtual void abandon() = 0;

  size_t value_bytes() const { return value_bytes_; }  // the memory that the value had at first

 private:
  size_t value_bytes_ = 0;
};

}  // namespace cobnut::rdb
