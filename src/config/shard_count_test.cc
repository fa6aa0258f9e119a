#include "config/shard_count.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

size_t shards_with(size_t threads, size_t maxmemory, int shards = 0) {
  Options options;
  options.maxmemory = maxmemory;
  options.shards = shards;
  return shard_count(options, threads);
}

TEST_CASE("shard count: the default follows the threads, as far as maxmemory allows") {
  CHECK(shards_with(1, 0) == 8);
  CHECK(shards_with(2, 0) == 2 * kShardsPerThread);
  CHECK(shards_with(3, 0) == 4 * kShardsPerThread);
  CHECK(shards_with(256, 0) == kDefaultShardsMax);
  CHECK(shards_with(2, size_t{64} << 30) == 2 * kShardsPerThread);
  CHECK(shards_with(2, 63 * kMemoryPerShard) == 32);
  CHECK(shards_with(2, 1 << 20) == 16);
  CHECK(shards_with(64, 1 << 20) == 16);
  CHECK(shards_with(64, 100 << 20) == 128);
}

TEST_CASE("shard count: the option is rounded up, whatever maxmemory is") {
  CHECK(shards_with(4, 0, kShardsMax) == kShardsMax);
  CHECK(shards_with(4, 0, 1) == 1);
  CHECK(shards_with(1, 1 << 20, 100) == 128);
}

}  // namespace
}  // namespace cobnut
