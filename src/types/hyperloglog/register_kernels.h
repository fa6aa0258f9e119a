// The loops over all registers of a HyperLogLog, in each instruction set that helps.
//
// `registers` are kRegisters bytes below 64. `packed` are the kPackedBytes of the dense encoding
// (hyperloglog.h). All kernels give the same results, at any alignment. Any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace cobnut::hll {

constexpr size_t kRegisters = 1 << 14;
constexpr size_t kPackedBytes = kRegisters * 6 / 8;

using ValueCounts = std::array<uint32_t, 64>;  // how many registers have each value

struct RegisterKernels {
  void (*merge)(uint8_t* registers, const uint8_t* packed);  // keeps the higher of each pair
  void (*pack)(uint8_t* packed, const uint8_t* registers);
  ValueCounts (*count)(const uint8_t* registers);
};

// Those that this processor can run. The first is plain C++, and the last is the fastest.
std::vector<RegisterKernels> usable_register_kernels();

// The runs of the sparse encoding whose codes begin within 16 bytes.
struct RunBlock {
  static constexpr size_t kBytesMax = 17;

  size_t bytes;
  size_t last;  // the offset of the last code
  size_t registers;
};
// REQUIRES: a code begins at `codes`, and RunBlock::kBytesMax bytes can be read.
RunBlock measure_runs(const uint8_t* codes);

}  // namespace cobnut::hll
