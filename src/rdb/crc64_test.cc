#include "rdb/crc64.h"

#include <doctest/doctest.h>

#include <random>
#include <vector>

namespace cobnut::rdb {

TEST_CASE("crc64: every length and alignment gives the checksum of one byte after the other") {
  std::mt19937_64 random(1);
  for (size_t offset = 0; offset < 16; offset++) {
    const uint64_t start = random();
    uint64_t plain = start;
    std::vector<char> bytes(offset);
    for (size_t size = 1; size < 600; size++) {
      bytes.push_back(static_cast<char>(random()));
      plain = crc64(plain, {&bytes.back(), 1});
      const std::vector<char> exact(bytes.begin(), bytes.end());  // a sanitizer guards its end
      REQUIRE(crc64(start, {&exact[offset], size}) == plain);
    }
  }
}

}  // namespace cobnut::rdb
