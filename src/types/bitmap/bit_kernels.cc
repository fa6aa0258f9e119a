#include "types/bitmap/bit_kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/simd.h"

namespace cobnut {
namespace {

// -- for every instruction set: these are inlined, and so compiled with that of their caller

[[gnu::always_inline]] inline uint64_t count_by_words(Bytes bytes) {
  uint64_t total = 0;
  size_t at = 0;
#pragma GCC unroll 4
  for (; at < bytes.size() / 8 * 8; at += 8)
    total += static_cast<uint64_t>(std::popcount(load_as<uint64_t>(bytes.data() + at)));
  for (; at < bytes.size(); at++)
    total += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(bytes[at])));
  return total;
}

// Combines kWords words in each step. Returns where it stopped, less than a step before `end`.
template <BitOperation kOperation, typename Word, size_t kWords>
[[gnu::always_inline]] inline size_t combine_words(std::span<const Bytes> sources, char* out,
                                                   size_t at, size_t end) {
  using enum BitOperation;
  const char* const first = sources[0].data();
  for (; end - at >= kWords * sizeof(Word); at += kWords * sizeof(Word)) {
    Word others[kWords], twice[kWords], word;
    for (size_t i = 0; i < kWords; i++) {
      others[i] = twice[i] = Word{};
      if constexpr (kOperation == kAnd) others[i] = ~others[i];
    }
    for (const Bytes source : sources.subspan(1)) {
      for (size_t i = 0; i < kWords; i++) {
        memcpy(&word, source.data() + at + i * sizeof(Word), sizeof(Word));
        twice[i] |= others[i] & word;
        if constexpr (kOperation == kAnd) {
          others[i] &= word;
        } else if constexpr (kOperation == kXor) {
          others[i] ^= word;
        } else {
          others[i] |= word;
        }
      }
    }
    for (size_t i = 0; i < kWords; i++) {
      memcpy(&word, first + at + i * sizeof(Word), sizeof(Word));
      if constexpr (kOperation == kAnd || kOperation == kAndOr) word &= others[i];
      if constexpr (kOperation == kOr) word |= others[i];
      if constexpr (kOperation == kXor) word ^= others[i];
      if constexpr (kOperation == kNot) word = ~word;
      if constexpr (kOperation == kDiff) word &= ~others[i];
      if constexpr (kOperation == kDiff1) word = ~word & others[i];
      if constexpr (kOperation == kOne) word = (word ^ others[i]) & ~twice[i];
      memcpy(out + at + i * sizeof(Word), &word, sizeof(Word));
    }
  }
  return at;
}

template <typename Word, size_t kWords>
[[gnu::always_inline]] inline size_t combine_by(BitOperation operation,
                                                std::span<const Bytes> sources, char* out,
                                                size_t at, size_t end) {
  using enum BitOperation;
  switch (operation) {
    case kAnd:
      return combine_words<kAnd, Word, kWords>(sources, out, at, end);
    case kOr:
      return combine_words<kOr, Word, kWords>(sources, out, at, end);
    case kXor:
      return combine_words<kXor, Word, kWords>(sources, out, at, end);
    case kNot:
      return combine_words<kNot, Word, kWords>(sources, out, at, end);
    case kDiff:
      return combine_words<kDiff, Word, kWords>(sources, out, at, end);
    case kDiff1:
      return combine_words<kDiff1, Word, kWords>(sources, out, at, end);
    case kAndOr:
      return combine_words<kAndOr, Word, kWords>(sources, out, at, end);
    case kOne:
      return combine_words<kOne, Word, kWords>(sources, out, at, end);
  }
  return at;
}

// -- plain

uint64_t count_bits_plain(Bytes bytes) { return count_by_words(bytes); }

size_t skip_bytes_plain(Bytes bytes, uint8_t byte) {
  const uint64_t word = uint64_t{0x0101010101010101} * byte;
  size_t at = 0;
  while (at + 8 <= bytes.size() && load_as<uint64_t>(bytes.data() + at) == word) at += 8;
  while (at < bytes.size() && static_cast<uint8_t>(bytes[at]) == byte) at++;
  return at;
}

void combine_plain(BitOperation operation, std::span<const Bytes> sources, char* out, size_t at,
                   size_t end) {
  at = combine_by<uint64_t, 1>(operation, sources, out, at, end);
  combine_by<uint8_t, 1>(operation, sources, out, at, end);
}

// -- NEON and SSE2

uint64_t count_bits_simd(Bytes bytes) {
  uint64_t total = 0;
  while (bytes.size() >= simd::kBytes) {
    const size_t vectors = std::min(bytes.size() / simd::kBytes, simd::kSummedMax);
    simd::Sum sum{};
    for (size_t i = 0; i < vectors; i++)
      sum = simd::add(sum, simd::count_bits(simd::load(bytes.data() + i * simd::kBytes)));
    total += simd::total(sum);
    bytes.remove_prefix(vectors * simd::kBytes);
  }
  return total + count_bits_plain(bytes);
}

size_t skip_bytes_simd(Bytes bytes, uint8_t byte) {
  constexpr size_t kStep = 4 * simd::kBytes;
  size_t at = 0;
  for (; at + kStep <= bytes.size(); at += kStep) {
    simd::Vector same = simd::splat(0xff);
    for (size_t i = 0; i < kStep; i += simd::kBytes)
      same = simd::both(same, simd::equal(simd::load(bytes.data() + at + i), simd::splat(byte)));
    if (!simd::is_full(same)) break;
  }
  return at + skip_bytes_plain(bytes.substr(at), byte);
}

void combine_simd(BitOperation operation, std::span<const Bytes> sources, char* out, size_t at,
                  size_t end) {
  using Words [[gnu::vector_size(simd::kBytes)]] = uint64_t;
  at = combine_by<Words, 4>(operation, sources, out, at, end);
  combine_plain(operation, sources, out, at, end);
}

#if defined(__x86_64__)

[[gnu::target("popcnt")]] uint64_t count_bits_popcnt(Bytes bytes) { return count_by_words(bytes); }

// -- AVX2
//
// Each kernel clears the upper halves of the registers before it calls plain code. g++ 12 omits it
// for a function of the same file, and all later SSE code of the thread would run slower.

// The bytes before the first aligned vector. A load that crosses cache lines costs as much as two.
Bytes unaligned_head(Bytes bytes) {
  return bytes.substr(0, -reinterpret_cast<uintptr_t>(bytes.data()) % sizeof(__m256i));
}

// Counts the bits of each 64-bit lane, by a table of the 16 nibbles.
[[gnu::target("avx2")]] __m256i count_lane_bits(__m256i bits) {
  const __m256i table =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i nibble = _mm256_set1_epi8(15);
  const __m256i low = _mm256_shuffle_epi8(table, bits & nibble);
  const __m256i high = _mm256_shuffle_epi8(table, _mm256_srli_epi16(bits, 4) & nibble);
  return _mm256_sad_epu8(_mm256_add_epi8(low, high), __m256i{});
}

// Adds 2^kDigits aligned vectors to 256 binary counters, one for each bit of a vector. digits[i]
// holds bit i of every counter. Returns the carries out of the highest digit.
template <size_t kDigits>
[[gnu::target("avx2"), gnu::always_inline]] inline __m256i add_to_counters(const char* from,
                                                                           __m256i* digits) {
  if constexpr (kDigits == 0) {
    return _mm256_load_si256(reinterpret_cast<const __m256i*>(from));
  } else {
    constexpr size_t kTop = kDigits - 1;
    const __m256i a = add_to_counters<kTop>(from, digits);
    const __m256i b = add_to_counters<kTop>(from + (sizeof(__m256i) << kTop), digits);
    const __m256i carries = (a & b) | ((a ^ b) & digits[kTop]);
    digits[kTop] ^= a ^ b;
    return carries;
  }
}

// The Harley-Seal method: carry-save adders leave only one vector in 16 to be counted.
[[gnu::target("avx2,popcnt")]] uint64_t count_bits_avx2(Bytes bytes) {
  constexpr int kDigits = 4;
  constexpr size_t kStep = sizeof(__m256i) << kDigits;
  if (bytes.size() < kStep) return count_bits_popcnt(bytes);
  const Bytes head = unaligned_head(bytes);
  __m256i digits[kDigits] = {}, sums{};
  for (bytes.remove_prefix(head.size()); bytes.size() >= kStep; bytes.remove_prefix(kStep))
    sums += count_lane_bits(add_to_counters<kDigits>(bytes.data(), digits));
  for (int i = kDigits - 1; i >= 0; i--) sums = sums + sums + count_lane_bits(digits[i]);
  const auto total = static_cast<uint64_t>(sums[0] + sums[1] + sums[2] + sums[3]);
  _mm256_zeroupper();
  return total + count_bits_popcnt(head) + count_bits_popcnt(bytes);
}

[[gnu::target("avx2")]] size_t skip_bytes_avx2(Bytes bytes, uint8_t byte) {
  constexpr size_t kVectors = 8, kStep = kVectors * sizeof(__m256i);
  const Bytes head = unaligned_head(bytes);
  size_t at = skip_bytes_plain(head, byte);
  if (at < head.size()) return at;
  const __m256i skipped = _mm256_set1_epi8(static_cast<char>(byte));
  for (; at + kStep <= bytes.size(); at += kStep) {
    const auto* const vectors = reinterpret_cast<const __m256i*>(bytes.data() + at);
    __m256i differing{};
    for (size_t i = 0; i < kVectors; i++) differing |= _mm256_load_si256(vectors + i) ^ skipped;
    if (_mm256_testz_si256(differing, differing) == 0) break;
  }
  _mm256_zeroupper();
  return at + skip_bytes_plain(bytes.substr(at), byte);
}

[[gnu::target("avx2")]] void combine_avx2(BitOperation operation, std::span<const Bytes> sources,
                                          char* out, size_t at, size_t end) {
  using Words [[gnu::vector_size(32)]] = uint64_t;
  at = combine_by<Words, 4>(operation, sources, out, at, end);
  _mm256_zeroupper();
  combine_plain(operation, sources, out, at, end);
}

#endif

}  // namespace

std::vector<BitKernels> usable_bit_kernels() {
  std::vector<BitKernels> kernels{{count_bits_plain, skip_bytes_plain, combine_plain},
                                  {count_bits_simd, skip_bytes_simd, combine_simd}};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("popcnt")) {
    kernels.push_back({count_bits_popcnt, skip_bytes_simd, combine_simd});
    if (__builtin_cpu_supports("avx2"))
      kernels.push_back({count_bits_avx2, skip_bytes_avx2, combine_avx2});
  }
#endif
  return kernels;
}

}  // namespace cobnut
