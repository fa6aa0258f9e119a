// How many shards a server has: the option `shards`, or its default.
#pragma once

#include <cstddef>

#include "config/options.h"

namespace cobnut {

constexpr size_t kShardsMax = 4096;  // four slots each

// With several threads, so that two batches seldom want the same shard. The option's description
// and the manual's glossary name these three numbers.
constexpr size_t kShardsPerThread = 64;
// One thread has so many, and so has each thread if maxmemory is small.
constexpr size_t kShardsPerThreadMin = 8;
// Bytes of maxmemory for each shard. A shard has a table, a wheel and a span that are partly empty.
// They take about 100 KiB, which is 2.5 % of this.
constexpr size_t kMemoryPerShardMin = 4 << 20;

size_t shard_count(const Options& options, size_t threads);  // a power of two

}  // namespace cobnut
