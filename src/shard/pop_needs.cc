#include "shard/pop_needs.h"

#include <algorithm>

namespace cobnut {

void PopNeeds::follow(uint64_t shard_position) {
  if (shard_position == shard_position_) return;
  buckets_.fill({});
  floor_ = shard_position_ = shard_position;
}

void PopNeeds::note_pop(uint64_t position) { shard_position_ = position; }

void PopNeeds::note_write(Position key, uint64_t position) {
  buckets_[key % kBuckets].written = shard_position_ = position;
}

uint64_t PopNeeds::position_for(Position key) const {
  return std::max(floor_, buckets_[key % kBuckets].written);
}

}  // namespace cobnut
