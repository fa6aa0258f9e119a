// The value of a Bloom filter whose blob has more than kBlobBytesMax. A smaller blob is stored like
// a string. A large one is a Collection, so that snapshots and compactions can observe it and copy
// it in slices (rdb/frozen_value.h). A filter never shrinks, so its form follows from its size.
//
// Owner: the thread that holds the shard. Any number of readers may call the const functions.
#pragma once

#include <cstddef>

#include "keyspace/keyspace.h"
#include "keyspace/values/block_collection.h"
#include "types/bloom/bloom.h"

namespace cobnut::bloom {

constexpr size_t kBlobBytesMax = 4 << 20;

// Returns the filter of an entry in either form. REQUIRES: the entry has Type::kBloom.
Filter filter_of(const Entry& entry);

class LargeFilter final : public BlockCollection {
 public:
  // It begins as a copy of `blob`. REQUIRES: `blob` is not empty.
  LargeFilter(CollectionHeap& heap, Bytes blob);

  Bytes blob() const { return {blob_, blob_bytes_}; }
  // Appends zeros, and returns the blob, which may have moved. Returns nullptr, and changes
  // nothing, if memory runs out.
  char* grow(size_t bytes);
  // Call one of these before a layer's bits change.
  void before_add(Hashes item) const;
  void before_overwrite(Bytes bits) const;

  size_t elements() const override { return 1; }
  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;

 private:
  char* blob_;
  size_t blob_bytes_;
};

inline Value value_of(LargeFilter* filter) {
  return {.type = Type::kBloom, .encoding = Encoding::kModule, .collection = filter};
}

}  // namespace cobnut::bloom
