// How old the keys of a shard are: what eviction goes by. Each key has an age. A hit makes it
// younger, and the oldest keys go (eviction.h).
//
// The eviction byte of a key's slot (segment.h) holds the tick at which the key was born, in 7
// bits. Its age is the number of ticks since then. The clock ticks only while keys are evicted, so
// a key does not grow old because time passes, but because others come.
//
//   recency     a hit ends the age: the key that was used longest ago is the oldest
//   frequency   a hit halves the age, and a new key begins at half of the way: it has to earn its
//               place, so that keys which are read once do not drive out those that are read often
//
// Owner: the thread that holds the shard.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "keyspace/eviction/frequency.h"
#include "keyspace/table/segment.h"

namespace cobnut {

enum class Favour : uint8_t { kRecency, kFrequency };

class Ages {
 public:
  // Ticks. With 20 to 40 the hit ratio differs by less than .002.
  static constexpr uint32_t kOfNewKey = 32;
  static constexpr uint32_t kMost = 127;

  Favour favour() const { return favour_; }
  void set_favour(Favour favour) {
    favour_ = favour;
    newborn_ = born(favour == Favour::kFrequency ? kOfNewKey : 0, 0);
  }
  void tick() {
    now_++;
    set_favour(favour_);
  }

  uint32_t age(uint8_t byte) const { return (now_ - byte) & kMost; }
  uint8_t after_hit(uint8_t byte) const {
    return born(favour_ == Favour::kFrequency ? age(byte) / 2 : 0, byte);
  }
  uint8_t youngest(uint8_t byte) const { return born(0, byte); }
  uint8_t of_new_key() const { return newborn_; }
  // `left`: the byte of the slot that the key had before it went. It goes on as if it had stayed.
  uint8_t of_returning_key(uint8_t left) const {
    return favour_ == Favour::kFrequency ? static_cast<uint8_t>(after_hit(left) & kMost) : newborn_;
  }

  // For keys that come with a past (AccessHistory). Ticks are no seconds, so these ages only put
  // such keys in order, among themselves and with new ones. Each doubling of the idle time is a
  // tick.
  uint8_t after_idling(uint32_t seconds, uint8_t byte) const {
    return born(age(newborn_) + static_cast<uint32_t>(std::bit_width(seconds)), byte);
  }
  // `frequency` as in frequency.h. A key with that of a new key is as old as a new key.
  uint8_t of_frequency(uint32_t frequency, uint8_t byte) const {
    constexpr uint32_t kNew = kOfNewKey * FrequencyRule::kOfNewKey;
    return born(std::min(kNew / std::max(frequency, 1u), kOldestThatComes), byte);
  }

 private:
  static constexpr uint32_t kOldestThatComes = 96;  // far from kMost, where ages begin anew

  // The TTL bit stays as it is in `old`.
  uint8_t born(uint32_t age, uint8_t old) const {
    return static_cast<uint8_t>(((now_ - age) & kMost) | (old & kTtlBit));
  }

  Favour favour_ = Favour::kFrequency;
  uint8_t newborn_ = 0;  // born(kOfNewKey, 0)
  uint32_t now_ = kOfNewKey;
};

}  // namespace cobnut
