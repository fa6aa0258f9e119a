#include "shard/shard_map.h"

#include <sys/mman.h>

#include <cstdlib>
#include <new>

#include "base/aligned.h"
#include "keyspace/eviction/evictor.h"

namespace cobnut {
namespace {

// The distance between shards is an odd number of cache lines, so that their locks spread over all
// cache sets.
constexpr size_t kShardStride = sizeof(Shard) | alignof(Shard);

// Uses huge pages for as much of the array as fills them, if the system allows that.
char* allocate_shard_array(size_t count) {
  constexpr size_t kHugePageBytes = 2 << 20;
  const size_t bytes = count * kShardStride, huge_bytes = bytes - bytes % kHugePageBytes;
  void* const array = allocate_aligned(huge_bytes > 0 ? kHugePageBytes : alignof(Shard), bytes);
  ASSERT(array != nullptr);
  if (huge_bytes > 0) madvise(array, huge_bytes, MADV_HUGEPAGE);
  return static_cast<char*>(array);
}

}  // namespace

void ShardMap::build(size_t count, const ShardSetup& setup) {
  ASSERT(shards_.empty() && std::has_single_bit(count) && count <= kCountMax);
  const auto slots_each = static_cast<uint32_t>(kSlots / count);
  slot_shift_ = std::countr_zero(slots_each);
  array_ = allocate_shard_array(count);
  for (uint32_t i = 0; i < count; i++) {
    shards_.push_back(new (array_ + i * kShardStride) Shard(i, slots_each, setup));
    shards_.back()->keyspace.evictor().join(shards_.front()->keyspace.evictor());
  }
}

ShardMap::~ShardMap() {
  for (Shard* shard : shards_) shard->~Shard();
  std::free(array_);
}

}  // namespace cobnut
