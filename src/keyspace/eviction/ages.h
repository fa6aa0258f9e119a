// Computes the age of a key from its eviction byte. A hit makes a key younger, and the oldest keys
// are evicted first (eviction.h).
//
// The eviction byte of a key's slot (segment.h) holds the tick at which the key was born. The key's
// age is the number of ticks since then. All shards have one clock (R1). It ticks only while keys
// are evicted, so new keys make a key older, and idle time does not.
//
//   recency     for *-lru and *-lrm. A hit ends the age. The byte also counts uses (usage.h)
//   frequency   for *-lfu, with ticks of 7 bits. A hit halves the age, and a new key begins at half
//               of the way, so that keys which are read once do not drive out popular ones
//
// An Ages object reads and writes bytes as of one tick. It has no side effects.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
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
  static constexpr uint32_t kIdleTicksMax = 20;  // Stands for 6 idle days. LRU ages wrap at 32.

  Ages(Favour favour, uint32_t now) : favour_(favour), now_(now) {}

  Favour favour() const { return favour_; }

  uint32_t age(uint8_t byte) const {
    return distance(byte) >> (by_recency() ? usage::kUsesBits : 0);
  }
  // The coldness of a key is scale(ranking)[distance(byte)], and the coldest key is evicted first.
  // The distance says how far a byte is from that of the warmest key. LFU ignores `ranking`.
  using Scale = std::array<uint16_t, kMost + 1>;
  const Scale& scale(Ranking ranking) const;
  uint32_t distance(uint8_t byte) const { return (uint32_t{youngest(0)} - byte) & kMost; }
  // Returns a lower bound for the distance of a key that is at least this cold.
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

  // Returns the byte for a key that arrives with an idle time (AccessHistory). Ticks are not
  // seconds, so the result only orders such keys among themselves and after new ones. Each doubling
  // of the idle time adds one tick.
  uint8_t after_idling(uint32_t seconds, uint8_t byte) const {
    const auto ticks = static_cast<uint32_t>(std::bit_width(seconds));
    return born(age(of_new_key()) + std::min(ticks, kIdleTicksMax), byte);
  }
  // Returns the byte for a key that arrives with an LFU counter (frequency.h). The counter of a new
  // key gives the age of a new key.
  uint8_t of_frequency(uint32_t frequency, uint8_t byte) const {
    constexpr uint32_t kNew = kOfNewKey * FrequencyRule::kOfNewKey;
    return born(std::min(kNew / std::max(frequency, 1u), kOldestThatComes), byte);
  }

 private:
  static constexpr uint32_t kOldestThatComes = 96;  // Stays far below kMost, where ages wrap.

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
