// Simulates a cache of one size with one eviction rule, for the sampled keys only. Each key of the
// model is in a FIFO queue, or under a clock hand that sweeps the table, or pinned against
// eviction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "keyspace/curve/key_sample.h"
#include "keyspace/curve/slot_queue.h"

namespace cobnut::curve {

enum class Rule : uint8_t {
  kRecency,    // LRU, where each use moves a key to the end of the queue
  kLastWrite,  // only a write moves a key to the end of the queue
  // As in eviction/probation.h, a new key waits in a short queue. It moves under the clock hand if
  // it is used twice there, or at once if it was removed recently.
  kProbation,
  kRandom,
  kDeadline,  // evicts the key that expires first among the next few at the clock hand
};

class CacheModel {
 public:
  // Memory for each slot of the sample. A ghost, which remembers a removed key, takes one more
  // byte.
  static constexpr size_t kBytesPerSlot = 2;

  CacheModel(KeySample& sample, Rule rule, size_t ghosts_max);

  size_t keys() const { return keys_; }
  bool has_filled() const { return has_filled_; }
  size_t memory_bytes() const;
  void set_room(int64_t weight) { room_ = weight; }

  bool holds(size_t slot) const { return marks_[slot] != kAbsent; }
  // Adds a key, after evicting others to make room. Refuses the key if there is still no room.
  // REQUIRES: !holds(slot).
  void store(size_t slot);

  // -- functions for a key that the model holds. REQUIRES: holds(slot).
  void use(size_t slot, bool is_write);
  void remove(size_t slot);
  // Removes a deleted or expired key, and remembers it as a ghost under kProbation.
  void remove_with_ghost(size_t slot);
  void add_weight(size_t slot, int64_t difference);  // changes the key's weight by `difference`
  void restart_ttl(size_t slot) { states_[slot].ticks_left = SampledKey::kTicksPerTtl; }
  // Counts its TTL down, and removes it if it expires.
  void pass_ticks(size_t slot, uint16_t ticks);

  // Evicts keys until `weight` more fits. Returns false if only pinned keys are left.
  bool make_room(int64_t weight);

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
  std::vector<uint8_t> marks_;    // each slot's Mark, or its generation in queue_
  std::vector<State> states_;     // indexed by slot
  std::vector<uint32_t> ghosts_;  // fingerprints of recently removed keys, in buckets of four
  size_t ghost_buckets_ = 1;      // number of buckets of ghosts_ that are in use
  SlotQueue queue_;
  size_t hand_ = 0;
  size_t keys_ = 0, keys_under_hand_ = 0;
  int64_t room_ = 0, weight_ = 0, queued_weight_ = 0, pinned_weight_ = 0;
};

}  // namespace cobnut::curve
