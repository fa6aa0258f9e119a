#include "config/shard_count.h"

#include <algorithm>
#include <bit>

namespace cobnut {
namespace {

size_t default_shards(size_t maxmemory, size_t threads) {
  if (threads == 1) return kShardsOfOneThread;
  const size_t afforded =
      maxmemory == 0 ? kShardsMax : std::bit_floor(maxmemory / kMemoryPerShardMin);
  return std::clamp(std::min(afforded, threads * kShardsPerThread), kDefaultShardsMin,
                    kDefaultShardsMax);
}

}  // namespace

size_t shard_count(const Options& options, size_t threads) {
  const size_t wanted = options.shards > 0 ? static_cast<size_t>(options.shards)
                                           : default_shards(options.maxmemory, threads);
  return std::min(std::bit_ceil(wanted), kShardsMax);
}

}  // namespace cobnut
