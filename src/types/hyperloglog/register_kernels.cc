#include "types/hyperloglog/register_kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>
#else
#include <arm_neon.h>
#endif

#include <algorithm>
#include <bit>

#include "base/simd.h"

namespace cobnut::hll {
namespace {

void merge_plain(uint8_t* registers, const uint8_t* packed) {
  for (size_t i = 0; i < kRegisters; i += 4, packed += 3) {
    const uint32_t four = packed[0] | uint32_t{packed[1]} << 8 | uint32_t{packed[2]} << 16;
    for (size_t j = 0; j < 4; j++)
      registers[i + j] = std::max(registers[i + j], static_cast<uint8_t>(four >> (6 * j) & 63));
  }
}

void pack_plain(uint8_t* packed, const uint8_t* registers) {
  for (size_t i = 0; i < kRegisters; i += 4) {
    uint32_t four = 0;
    for (size_t j = 0; j < 4; j++) four |= uint32_t{registers[i + j]} << (6 * j);
    for (size_t j = 0; j < 3; j++) *packed++ = static_cast<uint8_t>(four >> (8 * j));
  }
}

ValueCounts count_values_plain(const uint8_t* registers) {
  ValueCounts counts{};
  for (size_t i = 0; i < kRegisters; i++) counts[registers[i] & 63]++;
  return counts;
}

// The values of real registers lie close together. So vector code passes over a block once for each
// value, from its lowest one up, until all its registers are counted.
constexpr size_t kBlockRegisters = 1024;

template <uint32_t (*count_in_block)(const uint8_t* block, uint8_t value)>
[[gnu::always_inline]] inline ValueCounts count_values_by(const uint8_t* registers) {
  ValueCounts counts{};
  for (const uint8_t* block = registers; block < registers + kRegisters; block += kBlockRegisters) {
    uint8_t value = UINT8_MAX;
    for (size_t i = 0; i < kBlockRegisters; i++) value = std::min(value, block[i]);
    for (size_t left = kBlockRegisters; left > 0 && value < counts.size(); value++) {
      const uint32_t count = count_in_block(block, value);
      counts[value] += count;
      left -= count;
    }
  }
  return counts;
}

#if defined(__x86_64__)

[[gnu::target("avx2")]] __m256i load_registers(const uint8_t* at) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at));
}

[[gnu::target("avx2")]] void merge_avx2(uint8_t* registers, const uint8_t* packed) {
  // The two halves of a vector load the first and the last 16 of 24 bytes. Each 16-bit lane then
  // takes the two bytes that hold its pair of registers.
  const __m256i order = _mm256_setr_epi8(0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11,  //
                                         4, 5, 5, 6, 7, 8, 8, 9, 10, 11, 11, 12, 13, 14, 14, 15);
  const __m256i to_top = _mm256_set1_epi32(1 << 16 | 16);  // moves each pair to the bits 4 to 15
#pragma GCC unroll 4
  for (size_t i = 0; i < kRegisters; i += 32, packed += 24) {
    const __m256i bytes = _mm256_setr_m128i(simd::load(packed), simd::load(packed + 8));
    const __m256i pairs = _mm256_mullo_epi16(_mm256_shuffle_epi8(bytes, order), to_top);
    const __m256i values = (_mm256_srli_epi16(pairs, 4) & _mm256_set1_epi16(63)) |
                           (_mm256_srli_epi16(pairs, 2) & _mm256_set1_epi16(63 << 8));
    _mm256_storeu_si256(reinterpret_cast<__m256i*>(registers + i),
                        _mm256_max_epu8(values, load_registers(registers + i)));
  }
}

[[gnu::target("avx2")]] void pack_avx2(uint8_t* packed, const uint8_t* registers) {
  // These drop the empty fourth byte of each 32-bit lane, and close the gap between the halves.
  const __m256i byte_order = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
  const __m256i lane_order = _mm256_setr_epi32(0, 1, 2, 4, 2, 4, 5, 6);
#pragma GCC unroll 4
  for (size_t i = 0; i < kRegisters; i += 32, packed += 24) {
    const __m256i pairs =
        _mm256_maddubs_epi16(load_registers(registers + i), _mm256_set1_epi16(64 << 8 | 1));
    const __m256i fours = _mm256_madd_epi16(pairs, _mm256_set1_epi32(4096 << 16 | 1));
    const __m256i bytes =
        _mm256_permutevar8x32_epi32(_mm256_shuffle_epi8(fours, byte_order), lane_order);
    // The halves are the first and the last 16 of the 24 bytes.
    _mm_storeu_si128(reinterpret_cast<__m128i*>(packed), _mm256_castsi256_si128(bytes));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(packed + 8), _mm256_extracti128_si256(bytes, 1));
  }
}

[[gnu::target("avx2")]] uint32_t count_in_block_avx2(const uint8_t* block, uint8_t value) {
  const __m256i wanted = _mm256_set1_epi8(static_cast<char>(value));
  __m256i counts{};
#pragma GCC unroll 8
  for (size_t i = 0; i < kBlockRegisters; i += 32)
    counts = _mm256_sub_epi8(counts, _mm256_cmpeq_epi8(load_registers(block + i), wanted));
  const __m128i halves =
      _mm_add_epi8(_mm256_castsi256_si128(counts), _mm256_extracti128_si256(counts, 1));
  return simd::total(simd::add(simd::Sum{}, halves));
}

[[gnu::target("avx2")]] ValueCounts count_values_avx2(const uint8_t* registers) {
  return count_values_by<count_in_block_avx2>(registers);
}

#else

// These loads and stores interleave: val[j] holds byte j of 16 groups of three or four bytes.
void merge_neon(uint8_t* registers, const uint8_t* packed) {
  for (size_t i = 0; i < kRegisters; i += 64, packed += 48) {
    const uint8x16x3_t three = vld3q_u8(packed);
    uint8x16x4_t four = vld4q_u8(registers + i);
    four.val[0] = vmaxq_u8(four.val[0], three.val[0] & 63);
    four.val[1] = vmaxq_u8(four.val[1], vsliq_n_u8(three.val[0] >> 6, three.val[1], 2) & 63);
    four.val[2] = vmaxq_u8(four.val[2], vsliq_n_u8(three.val[1] >> 4, three.val[2], 4) & 63);
    four.val[3] = vmaxq_u8(four.val[3], three.val[2] >> 2);
    vst4q_u8(registers + i, four);
  }
}

void pack_neon(uint8_t* packed, const uint8_t* registers) {
  for (size_t i = 0; i < kRegisters; i += 64, packed += 48) {
    const uint8x16x4_t four = vld4q_u8(registers + i);
    const uint8x16x3_t three{{vsliq_n_u8(four.val[0], four.val[1], 6),
                              vsliq_n_u8(four.val[1] >> 2, four.val[2], 4),
                              vsliq_n_u8(four.val[2] >> 4, four.val[3], 2)}};
    vst3q_u8(packed, three);
  }
}

uint32_t count_in_block_neon(const uint8_t* block, uint8_t value) {
  uint8x16_t counts[4] = {};  // several, so that the subtractions overlap
  for (size_t i = 0; i < kBlockRegisters; i += 64)
    for (size_t j = 0; j < 4; j++)
      counts[j] -= vceqq_u8(vld1q_u8(block + i + 16 * j), vdupq_n_u8(value));
  return vaddlvq_u8(counts[0] + counts[1] + counts[2] + counts[3]);
}

ValueCounts count_values_neon(const uint8_t* registers) {
  return count_values_by<count_in_block_neon>(registers);
}

#endif

// Keeps the first, third, fifth... bit of each group of adjacent set bits.
uint32_t alternate_bits(uint32_t bits) {
  constexpr uint32_t kEven = 0x55555555;
  const uint32_t starts = bits & ~(bits << 1);
  const uint32_t odd_groups = bits + (starts & kEven);  // the carry clears those that start even
  return bits & (odd_groups ^ kEven);
}

// The inverse of simd::bits_of().
simd::Vector mask_of_bits(uint32_t bits) {
  using Halves [[gnu::vector_size(simd::kBytes)]] = uint64_t;
  constexpr uint64_t kEachByte = 0x0101010101010101, kOwnBit = 0x8040201008040201;
  const Halves copies{(bits & 255) * kEachByte, (bits >> 8 & 255) * kEachByte};
  return simd::equal(std::bit_cast<simd::Vector>(~copies & kOwnBit), simd::splat(0));
}

}  // namespace

std::vector<RegisterKernels> usable_register_kernels() {
  std::vector<RegisterKernels> kernels{{merge_plain, pack_plain, count_values_plain}};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) kernels.push_back({merge_avx2, pack_avx2, count_values_avx2});
#else
  kernels.push_back({merge_neon, pack_neon, count_values_neon});
#endif
  return kernels;
}

RunBlock measure_runs(const uint8_t* codes) {
  using simd::splat;
  const simd::Vector bytes = simd::load(codes);
  // A long code has two bytes. Its second one may look like the start of any code.
  const uint32_t long_starts =
      alternate_bits(simd::bits_of(simd::equal(bytes & splat(0xc0), splat(0x40))));
  const simd::Vector is_long = mask_of_bits(long_starts),
                     is_second = mask_of_bits(long_starts << 1);
  const simd::Vector is_value = simd::equal(bytes & splat(0x80), splat(0x80)) & ~is_second;
  // Each code holds its number of registers minus one.
  simd::Sum low = simd::add(simd::Sum{}, bytes & ~is_long & ~(is_value & splat(0xfc)));
  low = simd::add(low, ~is_second & splat(1));
  const simd::Sum high = simd::add(simd::Sum{}, bytes & is_long & splat(63));
  const size_t overhang = long_starts >> 15;
  return {.bytes = 16 + overhang,
          .last = 15 - (long_starts >> 14 & 1),
          .registers = simd::total(low) + 256 * simd::total(high) + overhang * codes[16]};
}

}  // namespace cobnut::hll
