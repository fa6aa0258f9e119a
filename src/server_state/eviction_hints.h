// What a round of evictions or demotions has learned about many shards, so that later rounds need
// not read them again (executor/eviction/). A stale hint only makes a choice worse: no write is
// refused by one. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "keyspace/values/entry.h"

namespace cobnut {

struct alignas(64) EvictionHints {
  std::atomic<uint64_t> candidates_of_fullest{UINT64_MAX};  // at the last walk over all shards
  // Until this monotonic time, the tierable values of a map count as too few to demote. kNoMap
  // stands for maxmemory.
  std::array<std::atomic<int64_t>, kMapNumbers> keeps_values_until_us{};
};

}  // namespace cobnut
