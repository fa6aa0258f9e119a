#include "base/simd.h"

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <random>

namespace cobnut {
namespace {

using Sixteen = std::array<uint8_t, simd::kBytes>;

Sixteen bytes_in(simd::Vector vector) { return std::bit_cast<Sixteen>(vector); }

}  // namespace

TEST_CASE("simd: each pattern of equal bytes gives its bits") {
  uint8_t room[2 * simd::kBytes];
  for (uint32_t pattern = 0; pattern <= 0xffff; pattern++) {
    const auto wanted = static_cast<uint8_t>(pattern * 7);
    uint8_t* const at = room + pattern % simd::kBytes;
    for (size_t i = 0; i < simd::kBytes; i++)
      at[i] = static_cast<uint8_t>(pattern >> i & 1 ? wanted : wanted ^ 1 << i % 8);
    REQUIRE(simd::matches(at, wanted) == pattern);
    REQUIRE(simd::is_full(simd::equal(simd::load(at), simd::splat(wanted))) == (pattern == 0xffff));
  }
}

TEST_CASE("simd: random bytes give what a loop over them gives") {
  std::mt19937 random(1);
  for (int round = 0; round < 100; round++) {
    simd::Sum sum{};
    uint32_t total = 0;
    for (size_t added = 0; added < simd::kSummedMax; added++) {
      Sixteen a, b, anded, xored, difference, not_less, counts;
      for (size_t i = 0; i < simd::kBytes; i++) {
        a[i] = static_cast<uint8_t>(random());
        b[i] = static_cast<uint8_t>(random());
        anded[i] = a[i] & b[i];
        xored[i] = a[i] ^ b[i];
        difference[i] = static_cast<uint8_t>(a[i] - b[i]);
        not_less[i] = a[i] >= b[i] ? 0xff : 0;
        counts[i] = static_cast<uint8_t>(std::popcount(a[i]));
        total += a[i];
      }
      const simd::Vector left = simd::load(a.data()), right = simd::load(b.data());
      REQUIRE(bytes_in(simd::both(left, right)) == anded);
      REQUIRE(bytes_in(simd::differing(left, right)) == xored);
      REQUIRE(bytes_in(simd::minus(left, right)) == difference);
      REQUIRE(bytes_in(simd::at_least(left, right)) == not_less);
      REQUIRE(bytes_in(simd::count_bits(simd::load(a.data()))) == counts);
      sum = simd::add(sum, simd::load(a.data()));
      REQUIRE(simd::total(sum) == total);
    }
  }
}

TEST_CASE("simd: the largest sum does not overflow") {
  simd::Sum sum{};
  for (size_t i = 0; i < simd::kSummedMax; i++) sum = simd::add(sum, simd::splat(0xff));
  CHECK(simd::total(sum) == simd::kSummedMax * simd::kBytes * 0xff);
}

}  // namespace cobnut
