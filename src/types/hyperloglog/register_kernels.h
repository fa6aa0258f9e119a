// The loops over all registers of a HyperLogLog, with one version for each useful instruction set.
//
// `registers` is an array of kRegisters bytes, each below 64. `packed` is the kPackedBytes of the
// dense encoding (hyperloglog.h). All versions give the same results, at any alignment. Any thread
// may call them.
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
  // Raises each byte of `registers` to the same register of `packed`, if that is higher.
  void (*merge)(uint8_t* registers, const uint8_t* packed);
  void (*pack)(uint8_t* packed, const uint8_t* registers);
  ValueCounts (*count)(const uint8_t* registers);
};

// Returns the kernels that this processor can run. The first is plain C++, and the last is the
// fastest.
std::vector<RegisterKernels> usable_register_kernels();

// Totals for the runs of the sparse encoding whose codes begin within one window of 16 bytes.
struct RunBlock {
  static constexpr size_t kBytesMax = 17;

  size_t bytes;
  size_t last;  // offset of the last code in the window
  size_t registers;
};
// REQUIRES: a code begins at `codes`, and RunBlock::kBytesMax bytes can be read.
RunBlock measure_runs(const uint8_t* codes);

}  // namespace cobnut::hll
