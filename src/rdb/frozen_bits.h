// The bits of a large Bloom filter as they were when it was frozen (frozen_value.h). Each added
// item changes bytes all over the filter, so copies of whole blocks would soon cover all of it.
// This class keeps the old value of each changed byte instead, in 4 bytes. It knows the blocks by
// their offsets, because a filter that grows may move.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "rdb/writer.h"
#include "types/bloom/large_filter.h"

namespace cobnut::rdb {

class FrozenBits {
 public:
  explicit FrozenBits(const bloom::LargeFilter& filter) : filter_(filter) {}

  // Blocks get the numbers from 0 on. REQUIRES: `bits` follow the block before in the filter's
  // blob, and have at most 64 KiB.
  void add_block(Bytes bits);

  struct Overlap {
    size_t block;
    Bytes bytes;  // empty if there is no such block
  };
  // Returns the first block that has some of these bytes of the blob.
  Overlap first_overlap(Bytes bytes) const;
  // Keeps the present value of these bytes. Returns false, and keeps nothing, if a copy of the
  // block would be cheaper.
  bool keep(const Overlap& overlap);
  // Appends the block as it was, and frees what was kept of it. REQUIRES: once for each block.
  void write(Writer& out, size_t number);

  size_t kept_bytes() const { return kept_bytes_; }

 private:
  struct OldByte {
    uint16_t at;  // in its block
    char value;
  };
  struct Block {
    size_t begin, end;         // offsets in the blob
    std::vector<OldByte> old;  // in the order of the changes
  };

  size_t offset_of(Bytes bytes) const {
    return static_cast<size_t>(bytes.data() - filter_.blob().data());
  }

  const bloom::LargeFilter& filter_;
  std::vector<Block> blocks_;
  size_t kept_bytes_ = 0;
};

}  // namespace cobnut::rdb
