// Orders the shards that give keys where no bar decides (R5). They are not held meanwhile, so their
// weights are hints.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "shard/shard_map.h"

namespace cobnut {

// With more shards than these, a look at all of them costs more than the eviction of a key.
constexpr size_t kSampledShards = 8;

// Shards by their weight. Those without weight are left out.
class FullestFirst {
 public:
  template <typename Weigh>
  FullestFirst(std::span<Shard* const> shards, Weigh weigh) {
    heap_.reserve(shards.size());
    for (Shard* shard : shards) {
      if (const uint64_t weight = weigh(*shard); weight > 0) heap_.emplace_back(weight, shard);
    }
    std::ranges::make_heap(heap_);
  }

  bool empty() const { return heap_.empty(); }
  std::pair<uint64_t, Shard*> take() {  // REQUIRES: !empty()
    std::ranges::pop_heap(heap_);
    const std::pair<uint64_t, Shard*> fullest = heap_.back();
    heap_.pop_back();
    return fullest;
  }
  void put_back(Shard& shard, uint64_t weight) {
    if (weight == 0) return;
    heap_.emplace_back(weight, &shard);
    std::ranges::push_heap(heap_);
  }

 private:
  std::vector<std::pair<uint64_t, Shard*>> heap_;
};

}  // namespace cobnut
