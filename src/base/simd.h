// Operations on 16 bytes at once: with SSE2 on x86-64, and with NEON on arm64. Every processor of
// these two kinds has them. No other file uses their intrinsics.
#pragma once

#if defined(__x86_64__)
#include <emmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#else
#error "Cobnut needs an x86-64 or an arm64 processor"
#endif

#include <cstddef>
#include <cstdint>

namespace cobnut::simd {

constexpr size_t kBytes = 16;
constexpr size_t kSummedMax = 32;  // vectors in one Sum: half of their bytes add up to < 2^16

// load(at)            the 16 bytes at any address
// splat(byte)         16 times this byte
// both(a, b)          the bitwise AND
// differing(a, b)     the bitwise XOR
// minus(a, b)         for each byte, a - b modulo 256
// equal(a, b)         a mask: 0xff for each byte in which a and b agree, and 0 for the others
// at_least(a, b)      a mask of the bytes in which a >= b, without sign
// bits_of(mask)       bit i says whether byte i of the mask is set
// is_full(mask)       whether all of its bytes are set
// count_bits(bytes)   for each byte, how many of its bits are set
// add(sum, bytes)     adds all 16 bytes to a Sum, which begins as Sum{}
// total(sum)          its value

#if defined(__x86_64__)

using Vector = __m128i;
using Sum = __m128i;

inline Vector load(const void* at) { return _mm_loadu_si128(static_cast<const __m128i*>(at)); }
inline Vector splat(uint8_t byte) { return _mm_set1_epi8(static_cast<char>(byte)); }
inline Vector both(Vector a, Vector b) { return _mm_and_si128(a, b); }
inline Vector differing(Vector a, Vector b) { return _mm_xor_si128(a, b); }
inline Vector minus(Vector a, Vector b) { return _mm_sub_epi8(a, b); }
inline Vector equal(Vector a, Vector b) { return _mm_cmpeq_epi8(a, b); }
inline Vector at_least(Vector a, Vector b) { return equal(_mm_max_epu8(a, b), a); }
inline uint32_t bits_of(Vector mask) { return static_cast<uint32_t>(_mm_movemask_epi8(mask)); }
inline bool is_full(Vector mask) { return bits_of(mask) == 0xffff; }
// SSE2 has no instruction for it. This adds neighbouring groups of 1, 2 and 4 bits.
inline Vector count_bits(Vector bytes) {
  const auto add_groups = [](Vector groups, int bits, uint8_t low) {
    return _mm_add_epi8(both(groups, splat(low)), both(_mm_srli_epi16(groups, bits), splat(low)));
  };
  return add_groups(add_groups(add_groups(bytes, 1, 0x55), 2, 0x33), 4, 0x0f);
}
inline Sum add(Sum sum, Vector bytes) { return _mm_add_epi64(sum, _mm_sad_epu8(bytes, Vector{})); }
inline uint32_t total(Sum sum) {
  return static_cast<uint32_t>(_mm_cvtsi128_si32(sum) + _mm_extract_epi16(sum, 4));
}

#else

using Vector = uint8x16_t;
using Sum = uint16x8_t;

inline Vector load(const void* at) { return vld1q_u8(static_cast<const uint8_t*>(at)); }
inline Vector splat(uint8_t byte) { return vdupq_n_u8(byte); }
inline Vector both(Vector a, Vector b) { return vandq_u8(a, b); }
inline Vector differing(Vector a, Vector b) { return veorq_u8(a, b); }
inline Vector minus(Vector a, Vector b) { return vsubq_u8(a, b); }
inline Vector equal(Vector a, Vector b) { return vceqq_u8(a, b); }
inline Vector at_least(Vector a, Vector b) { return vcgeq_u8(a, b); }
// NEON has no instruction for it. Each byte keeps one bit of its own, and each half is added up.
inline uint32_t bits_of(Vector mask) {
  const Vector bits = both(mask, vreinterpretq_u8_u64(vdupq_n_u64(0x8040201008040201)));
  return uint32_t{vaddv_u8(vget_low_u8(bits))} | uint32_t{vaddv_u8(vget_high_u8(bits))} << 8;
}
inline bool is_full(Vector mask) { return vminvq_u32(vreinterpretq_u32_u8(mask)) == UINT32_MAX; }
inline Vector count_bits(Vector bytes) { return vcntq_u8(bytes); }
inline Sum add(Sum sum, Vector bytes) { return vpadalq_u8(sum, bytes); }
inline uint32_t total(Sum sum) { return vaddlvq_u16(sum); }

#endif

// Bit i says whether at[i] is this byte. Reads 16 bytes.
inline uint32_t matches(const void* at, uint8_t byte) {
  return bits_of(equal(load(at), splat(byte)));
}

}  // namespace cobnut::simd
