#include "search/vector/kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>
#else
#include <arm_neon.h>
#endif

namespace cobnut::search::ann {
namespace {

int32_t dot_plain(const char* a, const char* b, size_t count) {
  int32_t sum = 0;
  for (size_t i = 0; i < count; i++) sum += static_cast<int8_t>(a[i]) * static_cast<int8_t>(b[i]);
  return sum;
}

#if defined(__x86_64__)

// These processors multiply an unsigned byte by a signed one. So each kernel moves the signs of `a`
// to `b`. The sum of two products fits 16 bits.

[[gnu::target("avx2")]] int32_t add_lanes(__m256i lanes) {
  __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(lanes), _mm256_extracti128_si256(lanes, 1));
  sum = _mm_add_epi32(sum, _mm_unpackhi_epi64(sum, sum));
  return _mm_cvtsi128_si32(sum) + _mm_extract_epi32(sum, 1);
}

// With g++ 12, _mm512_reduce_add_epi32() warns of an uninitialized variable.
[[gnu::target("avx512f")]] int32_t add_lanes(__m512i lanes) {
  return add_lanes(_mm256_add_epi32(_mm512_maskz_extracti64x4_epi64(0xff, lanes, 0),
                                    _mm512_maskz_extracti64x4_epi64(0xff, lanes, 1)));
}

[[gnu::target("avx512bw")]] __m512i with_signs(__m512i bytes, __m512i signs) {
  return _mm512_mask_sub_epi8(bytes, _mm512_movepi8_mask(signs), _mm512_setzero_si512(), bytes);
}

[[gnu::target("avx2")]] int32_t dot_avx2(const char* a, const char* b, size_t count) {
  const __m256i ones = _mm256_set1_epi16(1);
  __m256i sum = _mm256_setzero_si256();
  for (size_t i = 0; i < count; i += 32) {
    const __m256i x = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(a + i));
    const __m256i y = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(b + i));
    const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
    sum = _mm256_add_epi32(sum, _mm256_madd_epi16(pairs, ones));
  }
  return add_lanes(sum);
}

[[gnu::target("avx512bw")]] int32_t dot_avx512(const char* a, const char* b, size_t count) {
  const __m512i ones = _mm512_set1_epi16(1);
  __m512i sum = _mm512_setzero_si512();
  for (size_t i = 0; i < count; i += 64) {
    const __m512i x = _mm512_loadu_si512(a + i), y = _mm512_loadu_si512(b + i);
    const __m512i pairs = _mm512_maddubs_epi16(_mm512_abs_epi8(x), with_signs(y, x));
    sum = _mm512_add_epi32(sum, _mm512_madd_epi16(pairs, ones));
  }
  return add_lanes(sum);
}

[[gnu::target("avx512bw,avx512vnni")]] int32_t dot_vnni(const char* a, const char* b,
                                                        size_t count) {
  __m512i sum = _mm512_setzero_si512();
  for (size_t i = 0; i < count; i += 64) {
    const __m512i x = _mm512_loadu_si512(a + i), y = _mm512_loadu_si512(b + i);
    sum = _mm512_dpbusd_epi32(sum, _mm512_abs_epi8(x), with_signs(y, x));
  }
  return add_lanes(sum);
}

#else

int32_t dot_neon(const char* a, const char* b, size_t count) {
  int32x4_t sum = vdupq_n_s32(0);
  for (size_t i = 0; i < count; i += 16) {
    const int8x16_t x = vld1q_s8(reinterpret_cast<const int8_t*>(a + i));
    const int8x16_t y = vld1q_s8(reinterpret_cast<const int8_t*>(b + i));
    sum = vpadalq_s16(sum, vmlal_high_s8(vmull_s8(vget_low_s8(x), vget_low_s8(y)), x, y));
  }
  return vaddvq_s32(sum);
}

#endif

}  // namespace

std::vector<Kernel> usable_kernels() {
  std::vector<Kernel> kernels{dot_plain};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) kernels.push_back(dot_avx2);
  if (__builtin_cpu_supports("avx512bw")) {
    kernels.push_back(dot_avx512);
    if (__builtin_cpu_supports("avx512vnni")) kernels.push_back(dot_vnni);
  }
#else
  kernels.push_back(dot_neon);
#endif
  return kernels;
}

}  // namespace cobnut::search::ann
