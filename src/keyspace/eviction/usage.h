// The layout of a key's eviction byte (segment.h) under an LRU policy, and in every map that evicts
// by itself:
//
//   bit 7     kTtlBit
//   bits 2-6  the "round" of the key's last use, which is the eviction clock (R1) modulo 32
//   bits 0-1  Uses
//
// All rankings read the same byte, so changing the ranking needs no conversion. A popular key's
// byte changes only once a round, so its readers seldom write.
#pragma once

#include <cstdint>

#include "keyspace/table/segment.h"

namespace cobnut {

// How much a key has been used. Each hit raises it by one step. A key that passes or skips its
// probation continues from kSettled.
enum class Uses : uint8_t { kNew, kHitOnce, kSettled, kPopular };

// How the search for a victim compares keys.
enum class Ranking : uint8_t {
  kRecency,  // only by the time of their last use
  // Keys with few uses age faster, and the probation ring evicts most new keys (probation.h).
  kBesideRing,
  kWithoutRing,  // new keys age much faster, because the shard has too few keys for a ring
};

namespace usage {

constexpr uint32_t kRounds = 32;
constexpr uint32_t kUsesBits = 2, kUsesMask = 3;
constexpr uint32_t kColdnessPerRound = 12;  // what a settled key's coldness() gains in one round

constexpr Uses uses(uint8_t byte) { return static_cast<Uses>(byte & kUsesMask); }
constexpr uint32_t round(uint8_t byte) { return (uint32_t{byte} >> kUsesBits) % kRounds; }
// Builds an eviction byte, and copies its TTL bit from `old`.
constexpr uint8_t byte_of(uint32_t round, Uses uses, uint8_t old) {
  return static_cast<uint8_t>((old & kTtlBit) | (round % kRounds) << kUsesBits |
                              static_cast<uint32_t>(uses));
}
constexpr uint8_t after_hit(uint32_t round, uint8_t byte) {
  return static_cast<uint8_t>(byte_of(round, uses(byte), byte) + (uses(byte) != Uses::kPopular));
}
constexpr uint8_t settled(uint8_t byte) { return byte_of(round(byte), Uses::kSettled, byte); }

// Returns a key's score for eviction, where the highest score is evicted first. It adds half a
// round, since on average the last use was in the middle of its round.
constexpr uint32_t coldness(Ranking ranking, uint32_t idle_rounds, Uses uses) {
  constexpr uint8_t kPerHalfRound[][4] = {{6, 6, 6, 6}, {12, 9, 6, 2}, {48, 24, 6, 2}};
  return (2 * idle_rounds + 1) * kPerHalfRound[static_cast<int>(ranking)][static_cast<int>(uses)];
}

}  // namespace usage
}  // namespace cobnut
