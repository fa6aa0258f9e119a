#include "config/shard_count.h"

#include <algorithm>
#include <bit>

namespace cobnut {
namespace {

size_t default_shards(size_t maxmemory, size_t threads) {
  if (threads == 1) return kShardsOfOneThread;
  const auto afforded = [&](size_t bytes_each) {
    return maxmemory == 0 ? kShardsMax : std::bit_floor(maxmemory / bytes_each);
  };
  const size_t wanted = std::clamp(afforded(kMemoryPerShard), threads * kShardsOfOneThread,
                                   threads * kShardsPerThread);
  return std::clamp(std::min(wanted, afforded(kMemoryPerShardMin)), kDefaultShardsMin,
                    kDefaultShardsMax);
}

}  // namespace

size_t shard_count(const Options& options, size_t threads) {
  const size_t wanted = options.shards > 0 ? static_cast<size_t>(options.shards)
                                           : default_shards(options.maxmemory, threads);
  return std::min(std::bit_ceil(wanted), kShardsMax);
}

}  // namespace cobnut
