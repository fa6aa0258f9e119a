// Computes the age of a key from its eviction byte. A hit makes a key younger, and the oldest keys
// are evicted first (eviction.h).
//
// The eviction byte of a key's slot (segment.h) holds the tick at which the key was born. The key's
// age is the number of ticks since then. All shards have one clock (age_clock.h). New keys make it
// tick, and idle time does not. Among keys of one age, the entry's time can decide (entry_ages.h).
//
//   recency     for *-lru and *-lrm. A hit ends the age. The byte also counts uses (usage.h)
//   frequency   for *-lfu, with ticks of 7 bits. A hit halves the age, and a new key begins at half
//               of the way, so that keys which are read once do not drive out popular ones
//
// An Ages object reads and writes bytes as of one tick. It has no side effects.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "keyspace/eviction/frequency.h"
#include "keyspace/eviction/usage.h"
#include "keyspace/table/segment.h"

namespace cobnut {

enum class Favour : uint8_t { kRecency, kFrequency };

class Ages {
 public:
  // A new key's age under LFU, in ticks. From 20 to 40, the hit ratio changes by less than .002.
  static constexpr uint32_t kOfNewKey = 32;
  static constexpr uint32_t kMost = 127;
  // Older keys are set back to these ages, before theirs wrap around. By recency, the hand is back
  // after three periods (R3), and each of them may have a further tick for a rest.
  static constexpr uint32_t kOldestByRecency = usage::kRounds - 7, kOldestByFrequency = 96;
  // The low bits of a coldness are kept for the time of the key's last use. A Scale leaves them 0.
  static constexpr int kTimeBits = 34;
  static constexpr int64_t kTimeMask = (int64_t{1} << kTimeBits) - 1;

  Ages(Favour favour, uint32_t now) : favour_(favour), now_(now) {}

  Favour favour() const { return favour_; }
  uint32_t oldest() const { return by_recency() ? kOldestByRecency : kOldestByFrequency; }

  uint32_t age(uint8_t byte) const {
    return distance(byte) >> (by_recency() ? usage::kUsesBits : 0);
  }
  // The coldness of a key is scale(ranking)[distance(byte)], and the coldest key is evicted first.
  // The distance says how far a byte is from that of the warmest key. LFU ignores `ranking`.
  using Scale = std::array<int64_t, kMost + 1>;
  const Scale& scale(Ranking ranking) const;
  uint32_t distance(uint8_t byte) const { return (uint32_t{youngest(0)} - byte) & kMost; }
  // Returns a lower bound for the distance of a key that is at least this cold. `coldness` has
  // no bits for the time.
  uint32_t least_distance(Ranking ranking, uint32_t coldness) const {
    if (!by_recency()) return (coldness + usage::kColdnessPerRound - 1) / usage::kColdnessPerRound;
    const uint32_t per_half_round = usage::coldness(ranking, 0, Uses::kNew);  // new keys cool first
    return (coldness + per_half_round - 1) / per_half_round / 2 << usage::kUsesBits;
  }

  uint8_t after_hit(uint8_t byte) const {
    return by_recency() ? usage::after_hit(now_, byte) : born(distance(byte) / 2, byte);
  }
  // Returns the byte of the warmest possible key, with the TTL bit of `byte`.
  uint8_t youngest(uint8_t byte) const {
    return static_cast<uint8_t>(born(0, byte) | (by_recency() ? usage::kUsesMask : 0));
  }
  uint8_t of_new_key() const { return born(by_recency() ? 0 : kOfNewKey, 0); }
  // Returns the byte for a key that is stored again soon after its removal. `left` is its old byte.
  // Under LFU the key keeps its past, as if it had stayed.
  uint8_t of_returning_key(uint8_t left) const {
    return favour_ == Favour::kFrequency ? static_cast<uint8_t>(after_hit(left) & kMost)
                                         : of_new_key();
  }

  // Returns the byte for a key of this age, or of the oldest one. The key has no count of uses.
  uint8_t of_age(uint32_t age, uint8_t byte) const { return born(std::min(age, oldest()), byte); }
  // Returns the byte for a key that arrives with an LFU counter (frequency.h). The counter of a new
  // key gives the age of a new key.
  uint8_t of_frequency(uint32_t frequency, uint8_t byte) const {
    constexpr uint32_t kNew = kOfNewKey * FrequencyRule::kOfNewKey;
    return of_age(kNew / std::max(frequency, 1u), byte);
  }

 private:
  bool by_recency() const { return favour_ == Favour::kRecency; }
  // Returns the byte for this age, with the TTL bit of `old`.
  uint8_t born(uint32_t age, uint8_t old) const {
    if (by_recency()) return usage::byte_of(now_ - age, Uses::kNew, old);
    return static_cast<uint8_t>(((now_ - age) & kMost) | (old & kTtlBit));
  }

  Favour favour_;
  uint32_t now_;
};

}  // namespace cobnut
