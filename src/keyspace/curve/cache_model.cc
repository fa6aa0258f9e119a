#include "keyspace/curve/cache_model.h"

#include <algorithm>

#include "base/random.h"

namespace cobnut::curve {
namespace {

uint32_t ghost_hash(uint32_t rank) {
  return static_cast<uint32_t>(rank * 0x9e3779b97f4a7c15 >> 32);
}
uint32_t fingerprint(uint32_t rank) { return rank % 255 + 1; }

}  // namespace

CacheModel::CacheModel(KeySample& sample, Rule rule, size_t ghosts_max)
    : sample_(sample),
      rule_(rule),
      marks_(sample.slots(), kAbsent),
      states_(sample.slots()),
      ghosts_(rule == Rule::kProbation ? ghosts_max / 4 : 0) {}

size_t CacheModel::memory_bytes() const {
  return sizeof(*this) + marks_.size() * kBytesPerSlot + ghosts_.size() * sizeof(uint32_t);
}

void CacheModel::store(size_t slot) {
  const SampledKey& key = sample_[slot];
  const bool is_queued = rule_ == Rule::kProbation
                             ? has_filled_ && !take_ghost(key.rank)
                             : rule_ == Rule::kRecency || rule_ == Rule::kLastWrite;
  if (!make_room(key.weight.get())) return;
  sample_.hold(slot);
  keys_++;
  weight_ += key.weight.get();
  states_[slot] = State{.ticks_left = SampledKey::kTicksPerTtl};
  if (key.is_pinned) {
    marks_[slot] = kPinned;
    pinned_weight_ += key.weight.get();
  } else {
    is_queued ? enqueue(slot) : put_under_hand(slot);
  }
}

void CacheModel::use(size_t slot, bool is_write) {
  if (rule_ == Rule::kProbation) {
    if (states_[slot].uses < 3) states_[slot].uses++;
  } else if (marks_[slot] < SlotQueue::kMarks && !queue_.is_newest(marks_[slot]) &&
             (is_write || rule_ == Rule::kRecency)) {
    queue_.remove(marks_[slot]);
    marks_[slot] = kAbsent;
    queue_.push(marks_, slot);
  }
}

void CacheModel::remove(size_t slot) {
  unlink(slot);
  keys_--;
  weight_ -= sample_[slot].weight.get();
  sample_.release(slot);
}

void CacheModel::remove_with_ghost(size_t slot) {
  if (rule_ == Rule::kProbation && has_filled_) leave_ghost(sample_[slot].rank);
  remove(slot);
}

void CacheModel::add_weight(size_t slot, int64_t difference) {
  weight_ += difference;
  if (marks_[slot] < SlotQueue::kMarks) queued_weight_ += difference;
  if (marks_[slot] == kPinned) pinned_weight_ += difference;
}

void CacheModel::pass_ticks(size_t slot, uint16_t ticks) {
  State& state = states_[slot];
  if (ticks >= state.ticks_left) return remove_with_ghost(slot);
  state.ticks_left = static_cast<uint8_t>(state.ticks_left - ticks) & SampledKey::kTicksPerTtl;
}

bool CacheModel::make_room(int64_t weight) {
  while (weight_ + weight > room_) {
    has_filled_ = true;
    if (queue_.size() + keys_under_hand_ == 0) return false;
    remove(victim());
  }
  return true;
}

void CacheModel::enqueue(size_t slot) {
  queue_.push(marks_, slot);
  queued_weight_ += sample_[slot].weight.get();
}

void CacheModel::put_under_hand(size_t slot) {
  marks_[slot] = kUnderHand;
  states_[slot].uses = 0;
  keys_under_hand_++;
}

void CacheModel::unlink(size_t slot) {
  if (marks_[slot] == kUnderHand) {
    keys_under_hand_--;
  } else if (marks_[slot] == kPinned) {
    pinned_weight_ -= sample_[slot].weight.get();
  } else {
    queue_.remove(marks_[slot]);
    queued_weight_ -= sample_[slot].weight.get();
  }
  marks_[slot] = kAbsent;
}

// ---- victims

size_t CacheModel::advance_hand() {
  hand_ = find_mark(marks_, kUnderHand, hand_ + 1);
  return hand_;
}

size_t CacheModel::victim() {
  switch (rule_) {
    case Rule::kProbation:
      return victim_of_probation();
    case Rule::kDeadline:
      return victim_by_deadline();
    case Rule::kRandom:
      for (uint64_t skipped = fast_random() % 8; skipped > 0; skipped--) advance_hand();
      return advance_hand();
    default:
      return queue_.oldest(marks_);
  }
}

// The queue gets a tenth of what may be evicted.
size_t CacheModel::victim_of_probation() {
  while (keys_under_hand_ == 0 || queued_weight_ * 10 > weight_ - pinned_weight_) {
    const size_t slot = queue_.oldest(marks_);
    if (states_[slot].uses < 2) {
      leave_ghost(sample_[slot].rank);
      return slot;
    }
    unlink(slot);
    put_under_hand(slot);
  }
  while (states_[advance_hand()].uses > 0) states_[hand_].uses--;
  return hand_;
}

size_t CacheModel::victim_by_deadline() {
  constexpr int kCandidates = 10;
  const auto left = [&](size_t at) { return states_[at].ticks_left * sample_[at].ttl_ms.get(); };
  size_t best = advance_hand();
  for (int i = 1; i < kCandidates; i++) {
    if (left(advance_hand()) < left(best)) best = hand_;
  }
  return best;
}

// There are about as many ghosts as keys. Another number of buckets loses them, so it is rare.
void CacheModel::leave_ghost(uint32_t rank) {
  const size_t wanted = std::min((queue_.size() + keys_under_hand_) / 4 + 1, ghosts_.size());
  if (wanted * 3 > ghost_buckets_ * 4 || wanted * 4 < ghost_buckets_ * 3) ghost_buckets_ = wanted;
  uint32_t& bucket = ghosts_[ghost_hash(rank) % ghost_buckets_];
  bucket = bucket << 8 | fingerprint(rank);
}

bool CacheModel::take_ghost(uint32_t rank) {
  uint32_t& bucket = ghosts_[ghost_hash(rank) % ghost_buckets_];
  for (int shift = 0; shift < 32; shift += 8) {
    if ((bucket >> shift & 255) != fingerprint(rank)) continue;
    bucket &= ~(255U << shift);
    return true;
  }
  return false;
}

}  // namespace cobnut::curve
