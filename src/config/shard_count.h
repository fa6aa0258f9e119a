// How many shards a server has: the option `shards`, or its default.
#pragma once

#include <cstddef>

#include "config/options.h"

namespace cobnut {

constexpr size_t kShardsMax = 4096;  // four slots each

// docs/caching/memory.md names these numbers, and the option's description some of them.
constexpr size_t kShardsOfOneThread = 8;
// With several threads, so that two batches seldom want the same shard.
constexpr size_t kShardsPerThread = 64;
constexpr size_t kDefaultShardsMin = 16;
constexpr size_t kDefaultShardsMax = 2048;  // each further shard costs cache misses
// Bytes of maxmemory for each shard. They get less, down to the minimum, only so that each thread
// has kShardsOfOneThread. At the minimum the gaps of a shard take about 30 KiB.
constexpr size_t kMemoryPerShard = 4 << 20;
constexpr size_t kMemoryPerShardMin = 512 << 10;

size_t shard_count(const Options& options, size_t threads);  // a power of two

}  // namespace cobnut
