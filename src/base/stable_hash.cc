#include "base/stable_hash.h"

#include <bit>

namespace cobnut {
namespace {

// The 0 to 7 bytes after the last whole word.
uint64_t tail_of(Bytes bytes) {
  const size_t count = bytes.size() % 8;
  if (count > 0 && bytes.size() > 8)
    return load_as<uint64_t>(&bytes.back() - 7) >> (64 - 8 * count);
  uint64_t word = 0;
  for (size_t i = 0; i < count; i++) word |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
  return word;
}

struct SipState {
  uint64_t v0, v1, v2, v3;

  void round() {
    v0 += v1, v1 = std::rotl(v1, 13) ^ v0, v0 = std::rotl(v0, 32);
    v2 += v3, v3 = std::rotl(v3, 16) ^ v2;
    v0 += v3, v3 = std::rotl(v3, 21) ^ v0;
    v2 += v1, v1 = std::rotl(v1, 17) ^ v2, v2 = std::rotl(v2, 32);
  }
  void absorb(uint64_t word) {
    v3 ^= word;
    round();
    v0 ^= word;
  }
};

}  // namespace

uint64_t murmur64(Bytes bytes, uint64_t seed) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr int kShift = 47;
  uint64_t hash = seed ^ (bytes.size() * kFactor);
  for (size_t at = 0; at + 8 <= bytes.size(); at += 8) {
    const uint64_t word = load_as<uint64_t>(&bytes[at]) * kFactor;
    hash = (hash ^ (word ^ word >> kShift) * kFactor) * kFactor;
  }
  if (bytes.size() % 8 != 0) hash = (hash ^ tail_of(bytes)) * kFactor;
  hash = (hash ^ hash >> kShift) * kFactor;
  return hash ^ hash >> kShift;
}

uint64_t sip13_of_slice(Bytes bytes, Bytes key) {
  const auto low = load_as<uint64_t>(key.data()), high = load_as<uint64_t>(&key[8]);
  SipState state{low ^ 0x736f6d6570736575, high ^ 0x646f72616e646f6d, low ^ 0x6c7967656e657261,
                 high ^ 0x7465646279746573};
  state.absorb(bytes.size());
  for (size_t at = 0; at + 8 <= bytes.size(); at += 8) state.absorb(load_as<uint64_t>(&bytes[at]));
  state.absorb(tail_of(bytes) | uint64_t{bytes.size() + 8} << 56);
  state.v2 ^= 0xff;
  for (int i = 0; i < 3; i++) state.round();
  return state.v0 ^ state.v1 ^ state.v2 ^ state.v3;
}

}  // namespace cobnut
