// A fixed-size hash table of the sampled keys that at least one cache model holds. Keys never move,
// so the models identify a key by its slot. A key lies within kReach slots of its home slot, and is
// found there by a one-byte tag from its hash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "keyspace/curve/sample_event.h"

namespace cobnut::curve {

struct SampledKey {
  // Each model counts a key's TTL down by itself, in this number of ticks.
  static constexpr uint8_t kTicksPerTtl = 63;
  // How far the client has got in storing the key again after a miss.
  enum class Refill : uint8_t { kNone, kAwaited, kStored };

  uint32_t rank = 0;
  Rounded weight{}, ttl_ms{};
  uint16_t tick = 0;  // the tick up to which the models have counted the TTL down
  uint8_t db = 0;     // the key's database, modulo 256
  uint8_t holders : 4 = 0;
  Refill refill : 2 = Refill::kNone;
  bool is_pinned : 1 = false;
};

class KeySample {
 public:
  static constexpr size_t kReach = 128;
  static constexpr size_t kBytesPerSlot = sizeof(SampledKey) + 1;

  explicit KeySample(size_t slots) : tags_(slots), keys_(slots) {}  // REQUIRES: slots >= kReach

  size_t slots() const { return tags_.size(); }
  bool has(size_t slot) const { return tags_[slot] != kFree; }
  SampledKey& operator[](size_t slot) { return keys_[slot]; }

  std::optional<size_t> find(const SampleEvent& event) const;
  // Returns the key's new slot, or nullopt if there is no room.
  std::optional<size_t> add(const SampleEvent& event);

  // Keys are reference-counted. A key stays until its last holder releases it.
  void hold(size_t slot) { keys_[slot].holders++; }
  void release(size_t slot) {
    if (--keys_[slot].holders == 0) tags_[slot] = kFree;
  }

 private:
  static constexpr uint8_t kFree = 0;

  template <typename Accepts>
  std::optional<size_t> search(Position position, uint8_t tag, Accepts accepts) const;

  std::vector<uint8_t> tags_;
  std::vector<SampledKey> keys_;
};

}  // namespace cobnut::curve
