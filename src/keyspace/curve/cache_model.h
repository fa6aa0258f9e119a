// A cache of one size with one rule of eviction, which holds only sampled keys. Each of its keys is
// in a queue, or is met by a hand that walks over the table, or is pinned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "keyspace/curve/key_sample.h"
#include "keyspace/curve/slot_queue.h"

namespace cobnut::curve {

enum class Rule : uint8_t {
  kRecency,    // each use sends a key to the end of the queue
  kLastWrite,  // only a write does
  kProbation,  // a new key needs two uses in a short queue, or a ghost, to get under the hand
  kRandom,
  kDeadline,  // the key that expires first among the next few at the hand
};

class CacheModel {
 public:
  static constexpr size_t kBytesPerSlot = 2;  // A ghost takes one more.

  CacheModel(KeySample& sample, Rule rule, size_t ghosts_max);

  size_t keys() const { return keys_; }
  bool has_filled() const { return has_filled_; }
  size_t memory_bytes() const;
  void set_room(int64_t weight) { room_ = weight; }

  bool holds(size_t slot) const { return marks_[slot] != kAbsent; }
  // It evicts other keys first. If that makes no room, it refuses the key. REQUIRES: !holds()
  void store(size_t slot);

  // -- REQUIRES: holds()
  void use(size_t slot, bool is_write);
  void remove(size_t slot);
  void remove_with_ghost(size_t slot);               // for a key that is deleted or has expired
  void add_weight(size_t slot, int64_t difference);  // The key's weight changes by so much.
  void restart_ttl(size_t slot) { states_[slot].ticks_left = SampledKey::kTicksPerTtl; }
  void pass_ticks(size_t slot, uint16_t ticks);  // It removes a key that expires.

  bool make_room(int64_t weight);  // False: only pinned keys are left.

 private:
  enum Mark : uint8_t { kUnderHand = SlotQueue::kMarks, kPinned, kAbsent };
  struct State {
    uint8_t uses : 2 = 0;
    uint8_t ticks_left : 6 = 0;
  };

  void enqueue(size_t slot);
  void put_under_hand(size_t slot);
  void unlink(size_t slot);
  size_t advance_hand();
  size_t victim();
  size_t victim_of_probation();
  size_t victim_by_deadline();
  void leave_ghost(uint32_t rank);
  bool take_ghost(uint32_t rank);

  KeySample& sample_;
  const Rule rule_;
  bool has_filled_ = false;
  std::vector<uint8_t> marks_;    // by slot
  std::vector<State> states_;     // by slot
  std::vector<uint32_t> ghosts_;  // buckets of four fingerprints
  size_t ghost_buckets_ = 1;      // So many are in use.
  SlotQueue queue_;
  size_t hand_ = 0;
  size_t keys_ = 0, keys_under_hand_ = 0;
  int64_t room_ = 0, weight_ = 0, queued_weight_ = 0, pinned_weight_ = 0;
};

}  // namespace cobnut::curve
