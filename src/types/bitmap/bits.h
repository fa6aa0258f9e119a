// Bit operations on strings. Bits are numbered as in Redis, so bit 0 is the most significant bit of
// the first byte. Any thread may call these functions. The loops over long strings are in
// bit_kernels.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "types/bitmap/bit_kernels.h"

namespace cobnut {

// Returns a mask of the bits `index` to 7 of a byte. `index` is 0 to 8, and 8 gives an empty mask.
constexpr uint8_t bits_from(unsigned index) { return static_cast<uint8_t>(0xff >> index); }

uint64_t count_set_bits(Bytes bytes);
// Counts the set bits from bit `first` to bit `last`, both included.
// REQUIRES: first <= last, and both lie within `bytes`.
uint64_t count_set_bits(Bytes bytes, uint64_t first, uint64_t last);

// Returns the index of the first bit in [first, last] that equals `bit`, or -1 if there is none.
// REQUIRES: first <= last, and both lie within `bytes`.
int64_t find_bit(Bytes bytes, bool bit, uint64_t first, uint64_t last);

inline bool bit_at(Bytes bytes, uint64_t index) {  // bits beyond the end read as 0
  const uint64_t byte = index >> 3;
  if (byte >= bytes.size()) return false;
  return (static_cast<unsigned char>(bytes[byte]) >> (7 - (index & 7)) & 1) != 0;
}
inline void set_bit_at(char* bytes, uint64_t index, bool bit) {
  auto& byte = reinterpret_cast<unsigned char&>(bytes[index >> 3]);
  const unsigned mask = 0x80u >> (index & 7);
  byte = static_cast<unsigned char>(bit ? byte | mask : byte & ~mask);
}

// Reads `count` bits (1 to 64), starting at bit `first`, as an unsigned number. Bits beyond the
// end of the string read as 0.
uint64_t read_bits(Bytes bytes, uint64_t first, unsigned count);
// Writes the low `count` bits of `value`, starting at bit `first`.
// REQUIRES: all these bits lie within `bytes`.
void write_bits(char* bytes, uint64_t first, unsigned count, uint64_t value);

// Computes BITOP into `out`, which is as long as the longest source. Shorter sources are padded
// with zeros.
// REQUIRES: one source for kNot, and at least two for kDiff, kDiff1 and kAndOr.
void combine_bits(BitOperation operation, std::span<const Bytes> sources, char* out, size_t bytes);

}  // namespace cobnut
