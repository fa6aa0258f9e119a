#include "shard/pop_needs.h"

#include <algorithm>
#include <utility>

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

void PopNeeds::note_push(Position key, Elements pushed, uint64_t position, uint64_t answered) {
  Bucket& bucket = buckets_[key % kBuckets];
  if (bucket.push != pushed.push)
    bucket = {.written = std::max(bucket.written, bucket.newer.position), .push = pushed.push};
  if (bucket.older.position <= answered) bucket.older = std::exchange(bucket.newer, {});
  bucket.newer.elements += pushed.count;
  bucket.newer.position = shard_position_ = position;
}

uint64_t PopNeeds::position_for(Position key, Elements left) const {
  const Bucket& bucket = buckets_[key % kBuckets];
  const uint64_t position = std::max(floor_, bucket.written);
  if (left.push != bucket.push || left.count < bucket.newer.elements)
    return std::max(position, bucket.newer.position);
  if (left.count < bucket.newer.elements + bucket.older.elements)
    return std::max(position, bucket.older.position);
  return position;
}

}  // namespace cobnut
