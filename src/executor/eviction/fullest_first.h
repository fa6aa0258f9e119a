// Orders shards for eviction, fullest first. It is the fallback for when no key is found at the
// eviction threshold that all shards share (R5). The shards are not locked meanwhile, so their
// weights are only hints.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "shard/shard_map.h"

namespace cobnut {

// With more shards than this, reading all of them costs more than evicting one key.
constexpr size_t kSampledShards = 8;

// A max-heap of shards, ordered by weight. Shards with a weight of 0 are left out.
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
