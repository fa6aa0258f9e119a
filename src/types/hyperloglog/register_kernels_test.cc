#include "types/hyperloglog/register_kernels.h"

#include <doctest/doctest.h>

#include <random>

namespace cobnut::hll {

// Each buffer ends with the bytes under test, so that a sanitizer sees an access beyond them.
TEST_CASE("register kernels: all equal the plain one, at every alignment") {
  const RegisterKernels plain = usable_register_kernels().front();
  std::mt19937 random(1);
  for (size_t offset = 0; offset < 64; offset++) {
    const size_t values = offset + 1, lowest = random() % (65 - values);
    std::vector<uint8_t> registers(offset + kRegisters), packed(offset + kPackedBytes);
    for (uint8_t& value : registers) value = static_cast<uint8_t>(lowest + random() % values);
    for (uint8_t& byte : packed) byte = static_cast<uint8_t>(random());
    const auto merged_by = [&](const RegisterKernels& kernels) {
      std::vector<uint8_t> out = registers;
      kernels.merge(&out[offset], &packed[offset]);
      return out;
    };
    const auto packed_by = [&](const RegisterKernels& kernels) {
      std::vector<uint8_t> out = packed;
      kernels.pack(&out[offset], &registers[offset]);
      return out;
    };
    for (const RegisterKernels& kernels : usable_register_kernels()) {
      REQUIRE(merged_by(kernels) == merged_by(plain));
      REQUIRE(packed_by(kernels) == packed_by(plain));
      REQUIRE(kernels.count(&registers[offset]) == plain.count(&registers[offset]));
    }
  }
}

TEST_CASE(
    "register kernels: runs are measured as one by one, wherever bytes look like long codes") {
  constexpr uint8_t kOtherKinds[] = {0x00, 0x80, 0xc0};
  std::mt19937 random(2);
  for (uint32_t pattern = 0; pattern <= 0xffff; pattern++) {
    uint8_t codes[RunBlock::kBytesMax];
    for (size_t i = 0; i < sizeof codes; i++) {
      const size_t any = random();
      codes[i] = static_cast<uint8_t>((pattern >> i & 1 ? 0x40 : kOtherKinds[any % 3]) | any % 64);
    }
    RunBlock plain{};
    while (plain.bytes < 16) {
      plain.last = plain.bytes;
      size_t code = codes[plain.bytes++];
      if (code >= 0x80) {
        code &= 3;
      } else if (code >= 0x40) {
        code = (code & 63) << 8 | codes[plain.bytes++];
      }
      plain.registers += code + 1;
    }
    const RunBlock block = measure_runs(codes);
    REQUIRE(block.bytes == plain.bytes);
    REQUIRE(block.last == plain.last);
    REQUIRE(block.registers == plain.registers);
  }
}

}  // namespace cobnut::hll
