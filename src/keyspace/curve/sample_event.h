// What has happened to a sampled key. It names the key only by its hash.
#pragma once

#include <bit>
#include <cstdint>

#include "base/hash.h"

namespace cobnut::curve {

// A number in 16 bits, rounded to within 0.4 %: the upper half of a float.
class Rounded {
 public:
  Rounded() = default;
  explicit Rounded(double value)
      : bits_(static_cast<uint16_t>((std::bit_cast<uint32_t>(static_cast<float>(value)) + 0x8000) >>
                                    16)) {}
  int64_t get() const { return static_cast<int64_t>(std::bit_cast<float>(uint32_t{bits_} << 16)); }
  explicit operator bool() const { return bits_ != 0; }
  bool operator==(const Rounded&) const = default;

 private:
  uint16_t bits_ = 0;
};

// The sample has the keys whose rank is below a bound. The lowest 16 bits of the position weigh
// most, so a shard rules out nearly all keys by one comparison.
inline uint32_t rank_of(Position position) {
  return std::rotl(static_cast<uint32_t>(position), 16);
}
constexpr double kRanks = 0x1p32;

struct SampleEvent {
  enum class Kind : uint8_t { kHit, kMiss, kWrite, kNewTtl, kDelete };

  Position position = 0;
  int64_t clock_ms = 0;  // monotonic
  uint16_t db = 0;
  Kind kind = Kind::kMiss;
  // The other fields describe the key, if the server has it.
  bool is_pinned : 1 = false;   // the policy may not evict it
  bool ttl_slides : 1 = false;  // each read restarts the TTL, which stands for max-idle
  Rounded weight{};             // bytes, or 1 under a limit in keys
  Rounded ttl_ms{};             // what is left of it; 0: none
};

}  // namespace cobnut::curve
