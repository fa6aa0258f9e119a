// Blocks that are no longer used, and that are freed in slices. The system needs 30 us to take back
// 1 MiB, so freeing one of the longest strings at once would keep other clients waiting for tens of
// ms. Owner: one thread, or the thread that holds a shard.
#pragma once

#include <cstddef>
#include <vector>

#include "memory/large.h"

namespace cobnut {

class DiscardedBlocks {
 public:
  // A block of more bytes than this waits for its turn, unless the allocator recycles it.
  static constexpr size_t kSliceBytes = 1 << 20;

  explicit DiscardedBlocks(LargeAllocator& allocator) : allocator_(allocator) {}
  DiscardedBlocks(const DiscardedBlocks&) = delete;
  DiscardedBlocks& operator=(const DiscardedBlocks&) = delete;
  ~DiscardedBlocks() { free_all(); }

  void add(char* block, size_t bytes);  // `bytes` as allocated
  bool step();                          // frees one slice; returns true if more is left
  void free_all();
  bool empty() const { return blocks_.empty(); }
  size_t held_bytes() const { return held_bytes_; }  // bytes that wait to be freed

 private:
  struct Block {
    char* data;
    size_t bytes;
  };
  LargeAllocator& allocator_;
  std::vector<Block> blocks_;
  size_t held_bytes_ = 0;
};

// The blocks of the calling thread, of AllocatorKind::kPooled: long requests and replies of its
// clients. Each loop frees its own on its timer.
DiscardedBlocks& discarded_blocks();

}  // namespace cobnut
