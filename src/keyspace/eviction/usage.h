// What the eviction byte of a key (segment.h) holds under an LRU policy, and in every map with a
// hand of its own:
//
//   TTL bit . round of the hand in which the key was last used (5 bits) . Uses (2 bits)
//
// All rankings read the same byte, so a change of the ranking converts nothing. A popular key's
// byte changes once in a round, so its readers seldom write.
#pragma once

#include <cstdint>

#include "keyspace/table/segment.h"

namespace cobnut {

// Each hit is one step. A key that passes its probation, or skips it, goes on from kSettled.
enum class Uses : uint8_t { kNew, kHitOnce, kSettled, kPopular };

// How a hand compares keys.
enum class Ranking : uint8_t {
  kRecency,      // only by their last use
  kBesideRing,   // keys with few uses cool faster. The ring evicts most new keys (probation.h)
  kWithoutRing,  // new keys cool much faster, because the shard has too few keys for a ring
};

namespace usage {

constexpr uint32_t kRounds = 32;
constexpr uint32_t kUsesBits = 2, kUsesMask = 3;
constexpr uint32_t kColdnessPerRound = 12;  // of a settled key

constexpr Uses uses(uint8_t byte) { return static_cast<Uses>(byte & kUsesMask); }
constexpr uint32_t round(uint8_t byte) { return (uint32_t{byte} >> kUsesBits) % kRounds; }
// The TTL bit stays as it is in `old`.
constexpr uint8_t byte_of(uint32_t round, Uses uses, uint8_t old) {
  return static_cast<uint8_t>((old & kTtlBit) | (round % kRounds) << kUsesBits |
                              static_cast<uint32_t>(uses));
}
constexpr uint8_t after_hit(uint32_t round, uint8_t byte) {
  return static_cast<uint8_t>(byte_of(round, uses(byte), byte) + (uses(byte) != Uses::kPopular));
}
constexpr uint8_t settled(uint8_t byte) { return byte_of(round(byte), Uses::kSettled, byte); }

// The coldest key goes first. On average, the last use was in the middle of its round.
constexpr uint32_t coldness(Ranking ranking, uint32_t idle_rounds, Uses uses) {
  constexpr uint8_t kPerHalfRound[][4] = {{6, 6, 6, 6}, {12, 9, 6, 2}, {48, 24, 6, 2}};
  return (2 * idle_rounds + 1) * kPerHalfRound[static_cast<int>(ranking)][static_cast<int>(uses)];
}

}  // namespace usage
}  // namespace cobnut
