// An access to a sampled key, as it is reported to a hit ratio curve. The event identifies the key
// only by its hash.
#pragma once

#include <bit>
#include <cstdint>

#include "base/hash.h"

namespace cobnut::curve {

// A number stored in 16 bits, with an error of at most 0.4 %. It is the upper half of a float.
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

// A key is sampled if its rank is below a bound. The low 16 bits of the position become the high
// bits of the rank, so a shard can rule out nearly all keys with one 16-bit comparison.
inline uint32_t rank_of(Position position) {
  return std::rotl(static_cast<uint32_t>(position), 16);
}
constexpr double kRanks = 0x1p32;

struct SampleEvent {
  enum class Kind : uint8_t { kHit, kMiss, kWrite, kNewTtl, kDelete };

  Position position = 0;
  int64_t clock_ms = 0;  // monotonic time of the event
  uint16_t db = 0;
  Kind kind = Kind::kMiss;
  // The remaining fields describe the key, and are set only if the server has it.
  bool is_pinned : 1 = false;  // whether the eviction policy may not evict the key
  // Whether each read restarts the TTL, which is how max-idle is modelled.
  bool ttl_slides : 1 = false;
  Rounded weight{};  // the key's size in bytes, or 1 if the limit counts keys
  Rounded ttl_ms{};  // the remaining TTL, or 0 if the key has none
};

}  // namespace cobnut::curve
