#include "keyspace/eviction/probation.h"

#include <algorithm>
#include <bit>
#include <new>

#include "base/assert.h"

namespace cobnut {
namespace {

uint32_t ghost_of(Position position) { return std::max<uint32_t>(position & 0xff, 1); }

}  // namespace

// The ring has room beyond its tenth, since one large victim lets many small keys in.
Probation::Probation(uint64_t keys, size_t& account)
    : account_(account), keys_(std::min(keys, kKeysMax)) {
  const auto items = static_cast<uint32_t>(keys_ / 8 + 2);
  const auto buckets = static_cast<uint32_t>(keys_ / 4 + 1);
  if (keys_ >= kKeysForRingMin) items_.reset(new (std::nothrow) uint64_t[items]);
  if (items_ != nullptr) capacity_ = items;
  buckets_.reset(new (std::nothrow) uint32_t[buckets]);
  if (buckets_ != nullptr) bucket_count_ = buckets;
  account_ += sizeof(*this);
}

Probation::~Probation() {
  account_ -=
      sizeof(*this) + touched_items_ * sizeof(uint64_t) + touched_buckets_ * sizeof(uint32_t);
}

// ---- the ring

void Probation::push(int db, Position position, size_t bytes) {
  if (!has_ring()) return;
  if (count_ == capacity_) pop();
  if (touched_items_ < capacity_) {
    touched_items_++;
    account_ += sizeof(uint64_t);
  }
  const auto log2_bytes = static_cast<uint64_t>(std::bit_width(bytes >> 1));
  const uint32_t end = first_ + count_++;
  items_[end < capacity_ ? end : end - capacity_] =
      (position & kKeptBits) | log2_bytes << kDatabaseBits | static_cast<uint64_t>(db);
  item_bytes_ += uint64_t{1} << log2_bytes;
}

// The newest keys are never due. Otherwise a large value would go for the room that it needs.
bool Probation::is_due(DomainSize domain) const {
  constexpr uint64_t kNewestKeys = 2, kShare = 10;
  return count_ > kNewestKeys && (count_ * kShare > domain.keys || count_ == capacity_ ||
                                  item_bytes_ * kShare > domain.bytes);
}

Probation::Item Probation::oldest() const {
  DEBUG_ASSERT(count_ > 0);
  return {static_cast<int>(items_[first_] % (1u << kDatabaseBits)), items_[first_] & kKeptBits};
}

void Probation::pop() {
  DEBUG_ASSERT(count_ > 0);
  item_bytes_ -= uint64_t{1} << (items_[first_] >> kDatabaseBits) % (1u << kSizeBits);
  if (++first_ == capacity_) first_ = 0;
  count_--;
}

// ---- the ghosts

// nullptr: the bucket is not in use yet. The highest bits of the hash are left out, since the hand
// evicts in their order.
uint32_t* Probation::bucket_of(Position position) const {
  const uint64_t index = (position >> 4 & UINT32_MAX) * bucket_count_ >> 32;
  return index < touched_buckets_ ? &buckets_[index] : nullptr;
}

void Probation::add_ghost(Position position) {
  constexpr int kBucketsPerStep = 4;
  for (int i = 0; i < kBucketsPerStep && touched_buckets_ < bucket_count_; i++) {
    buckets_[touched_buckets_++] = 0;
    account_ += sizeof(uint32_t);
  }
  if (uint32_t* const bucket = bucket_of(position)) *bucket = *bucket << 8 | ghost_of(position);
}

bool Probation::take_ghost(Position position) {
  uint32_t* const bucket = bucket_of(position);
  for (int shift = 0; bucket != nullptr && shift < 32; shift += 8) {
    if ((*bucket >> shift & 0xff) != ghost_of(position)) continue;
    const uint32_t newer = (1u << shift) - 1;
    *bucket = (*bucket & newer) | (*bucket >> 8 & ~newer);
    return true;
  }
  return false;
}

}  // namespace cobnut
