// Reads compressed blocks without changing them. The plain copies that were used last stay in a
// cache, so that a consumer which reads one entry at a time decompresses each block only once.
//
// The cache serves the whole process, because the consumers of one queue are spread over all
// threads. It finds a copy by the block's serial. So a copy is never stale, and nobody has to
// remove it when its block is changed, moved or freed.
//
// Any thread. Cost: a hit locks one of 16 mutexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "compression/block_codec.h"

namespace cobnut::compression {

// Keeps the plain copy of one block alive. Owner: one thread.
class BlockLease {
 public:
  // Returns the plain bytes, aligned to 8. They are valid until the next call, or the lease's end.
  const char* open(CompressedBlock block);
  // Keeps later copies out of the cache, for a reader that will not come back.
  void bypass_cache() { opened_ = kCachedMax; }

 private:
  // A consumer continues in the block where it has stopped, or in the next one. A long scan caches
  // no more than that, so it does not displace the blocks of other readers.
  static constexpr uint8_t kCachedMax = 2;

  std::shared_ptr<const char[]> copy_;
  uint8_t opened_ = 0;  // counts up to kCachedMax
};

constexpr size_t kBlockCacheBytesMin = 256 << 10, kBlockCacheBytesMax = 8 << 20;

// The cache may exceed its limit by 16 blocks, since each stripe keeps its latest one.
void set_block_cache_limit(size_t bytes);
size_t bytes_of_block_cache();
// Frees the copies that nobody has read since the previous call.
void free_idle_block_copies();

}  // namespace cobnut::compression
