// Eight bytes a step: table k holds the remainder of a byte that k more bytes follow ("slicing by
// 8", Kounavis and Berry 2005). Long input is first folded into 16 bytes with the same remainder,
// if the processor has carry-less multiplication.
#include "rdb/crc64.h"

#if defined(__x86_64__)
#include <wmmintrin.h>
#else
#include <arm_neon.h>
#include <sys/auxv.h>
#endif

#include <array>
#include <bit>

namespace cobnut::rdb {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5;  // 0xad93d23594c935a9, bits reversed
constexpr size_t kSlices = 8;
using Tables = std::array<std::array<uint64_t, 256>, kSlices>;

constexpr uint64_t times_x(uint64_t crc) { return (crc >> 1) ^ (crc & 1 ? kPolynomial : 0); }

constexpr Tables make_tables() {
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; byte++) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = times_x(crc);
    tables[0][byte] = crc;
  }
  for (size_t slice = 1; slice < kSlices; slice++)
    for (size_t byte = 0; byte < 256; byte++) {
      const uint64_t before = tables[slice - 1][byte];
      tables[slice][byte] = tables[0][before & 255] ^ (before >> 8);
    }
  return tables;
}
constexpr Tables kTables = make_tables();

uint64_t crc_by_tables(uint64_t crc, Bytes bytes) {
  const char* at = bytes.data();
  size_t left = bytes.size();
  for (; left >= kSlices; left -= kSlices, at += kSlices) {
    const uint64_t word = load_as<uint64_t>(at) ^ crc;
    crc = 0;
#pragma GCC unroll 8
    for (size_t slice = 0; slice < kSlices; slice++)
      crc ^= kTables[kSlices - 1 - slice][(word >> (8 * slice)) & 255];
  }
  for (; left > 0; left--, at++)
    crc = kTables[0][(crc ^ static_cast<unsigned char>(*at)) & 255] ^ (crc >> 8);
  return crc;
}

using CrcLane [[gnu::vector_size(16)]] = uint64_t;
constexpr size_t kCrcLanes = 4;  // their multiplications overlap
constexpr size_t kFoldBytes = kCrcLanes * sizeof(CrcLane);

constexpr uint64_t power_of_x(size_t exponent) {
  uint64_t power = uint64_t{1} << 63;
  for (size_t i = 0; i < exponent; i++) power = times_x(power);
  return power;
}

// The factors that move the halves of a lane so many bytes towards the end. Each lacks one x,
// because a product of bit-reversed numbers comes out shifted by one.
constexpr CrcLane fold_factors(size_t bytes) {
  return CrcLane{power_of_x(8 * bytes + 63), power_of_x(8 * bytes - 1)};
}

#if defined(__x86_64__)

#define COBNUT_CARRYLESS gnu::target("pclmul")
bool has_carryless_multiply() { return __builtin_cpu_supports("pclmul"); }

[[COBNUT_CARRYLESS]] CrcLane fold_lane(CrcLane lane, CrcLane factors) {
  const auto a = std::bit_cast<__m128i>(lane), b = std::bit_cast<__m128i>(factors);
  return std::bit_cast<CrcLane>(_mm_clmulepi64_si128(a, b, 0) ^ _mm_clmulepi64_si128(a, b, 0x11));
}

#else

#define COBNUT_CARRYLESS gnu::target("+crypto")
bool has_carryless_multiply() { return (getauxval(AT_HWCAP) & HWCAP_PMULL) != 0; }

[[COBNUT_CARRYLESS]] CrcLane fold_lane(CrcLane lane, CrcLane factors) {
  return std::bit_cast<CrcLane>(vmull_p64(lane[0], factors[0])) ^
         std::bit_cast<CrcLane>(vmull_p64(lane[1], factors[1]));
}

#endif

// REQUIRES: at least kFoldBytes.
[[COBNUT_CARRYLESS]] uint64_t crc_by_folding(uint64_t crc, Bytes bytes) {
  constexpr CrcLane kByAllLanes = fold_factors(kFoldBytes);
  constexpr CrcLane kByOneLane = fold_factors(sizeof(CrcLane));
  const auto next = [&bytes] {
    const auto lane = load_as<CrcLane>(bytes.data());
    bytes.remove_prefix(sizeof(lane));
    return lane;
  };
  CrcLane lanes[kCrcLanes];
  for (CrcLane& lane : lanes) lane = next();
  lanes[0] ^= CrcLane{crc, 0};
  while (bytes.size() >= kFoldBytes)
    for (CrcLane& lane : lanes) lane = fold_lane(lane, kByAllLanes) ^ next();
  CrcLane folded = lanes[0];
  for (size_t i = 1; i < kCrcLanes; i++) folded = fold_lane(folded, kByOneLane) ^ lanes[i];
  crc = crc_by_tables(0, {reinterpret_cast<const char*>(&folded), sizeof(folded)});
  return crc_by_tables(crc, bytes);
}

#undef COBNUT_CARRYLESS

}  // namespace

uint64_t crc64(uint64_t crc, Bytes bytes) {
  static const bool folds = has_carryless_multiply();
  return folds && bytes.size() >= kFoldBytes ? crc_by_folding(crc, bytes)
                                             : crc_by_tables(crc, bytes);
}

}  // namespace cobnut::rdb
