#include "types/bitmap/bit_kernels.h"

#include <doctest/doctest.h>

#include <random>

namespace cobnut {
namespace {

// Each buffer ends with the bytes under test, so that a sanitizer sees a read beyond them.
std::vector<char> random_bitmap(std::mt19937& random, size_t size) {
  std::vector<char> bytes(size);
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

Bytes bitmap_from(const std::vector<char>& bytes, size_t offset) {
  return {bytes.data() + offset, bytes.size() - offset};
}

}  // namespace

TEST_CASE("bit kernels: all count as the plain one, at every length and alignment") {
  const std::vector<BitKernels> all = usable_bit_kernels();
  std::mt19937 random(1);
  for (size_t size = 32; size < 1150; size++) {
    const std::vector<char> buffer = random_bitmap(random, size);
    for (size_t offset = 0; offset <= 32; offset++) {
      const Bytes bytes = bitmap_from(buffer, offset);
      const uint64_t plain = all.front().count(bytes);
      for (size_t i = 1; i < all.size(); i++) REQUIRE(all[i].count(bytes) == plain);
    }
  }
  const std::vector<char> full(1 << 18, '\xff');
  for (const BitKernels& kernels : all) CHECK(kernels.count(bitmap_from(full, 0)) == 1 << 21);
}

TEST_CASE("bit kernels: all skip to the first other byte, at every length and alignment") {
  std::mt19937 random(2);
  for (const BitKernels& kernels : usable_bit_kernels()) {
    for (size_t size = 0; size < 600; size++) {
      for (size_t offset = 0; offset < 32; offset++) {
        const uint8_t byte = random() % 2 == 0 ? 0 : 0xff;
        std::vector<char> buffer(offset + size, static_cast<char>(byte));
        REQUIRE(kernels.skip(bitmap_from(buffer, offset), byte) == size);
        if (size == 0) continue;
        const size_t other = random() % size;
        buffer[offset + other] = static_cast<char>(byte ^ 1 << random() % 8);
        REQUIRE(kernels.skip(bitmap_from(buffer, offset), byte) == other);
      }
    }
  }
}

TEST_CASE("bit kernels: all combine as byte by byte, and write nothing else") {
  using enum BitOperation;
  const std::vector<BitKernels> all = usable_bit_kernels();
  std::mt19937 random(3);
  for (size_t size = 0; size < 400; size++) {
    const size_t at = random() % 32, end = at + size;
    std::vector<std::vector<char>> buffers(1 + random() % 4);
    std::vector<Bytes> sources;
    for (std::vector<char>& buffer : buffers) {
      buffer = random_bitmap(random, end + random() % 32);
      sources.push_back(bitmap_from(buffer, buffer.size() - end));
    }
    const std::vector<char> before = random_bitmap(random, end + 32);
    for (const BitOperation operation : {kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne}) {
      std::vector<char> expected = before;
      for (size_t i = at; i < end; i++)
        all.front().combine(operation, sources, expected.data(), i, i + 1);
      for (const BitKernels& kernels : all) {
        std::vector<char> out = before;
        kernels.combine(operation, sources, out.data(), at, end);
        REQUIRE(out == expected);
      }
    }
  }
}

}  // namespace cobnut
