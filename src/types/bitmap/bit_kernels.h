// The inner loops of BITCOUNT, BITPOS and BITOP, with one version for each useful instruction set.
//
// All versions give the same results, at any length and alignment. Any thread may call them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// The operations of BITOP. The last four set a result bit if that bit is set:
//   kDiff   in the first source, and in no other
//   kDiff1  not in the first source, but in another
//   kAndOr  in the first source, and in another
//   kOne    in exactly one source
enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

struct BitKernels {
  // Counts the bits that are set.
  uint64_t (*count)(Bytes bytes);
  // Counts the leading bytes that equal `byte`.
  size_t (*skip)(Bytes bytes, uint8_t byte);
  // Combines the bytes [at, end) of the sources into the same bytes of `out`.
  // REQUIRES: there is at least one source, and every source has at least `end` bytes.
  void (*combine)(BitOperation operation, std::span<const Bytes> sources, char* out, size_t at,
                  size_t end);
};

// Returns the kernels that this processor can run. The first is plain C++, and the last is the
// fastest.
std::vector<BitKernels> usable_bit_kernels();

}  // namespace cobnut
