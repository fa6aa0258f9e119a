// The loops of BITCOUNT, BITPOS and BITOP, in each instruction set that helps.
//
// All kernels give the same results, at any length and alignment. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// kDiff: in the first source, in no other   kDiff1: not in the first, in another
// kAndOr: in the first and another          kOne: in exactly one
enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

struct BitKernels {
  // Counts the bits that are set.
  uint64_t (*count)(Bytes bytes);
  // Counts the leading bytes that equal `byte`.
  size_t (*skip)(Bytes bytes, uint8_t byte);
  // Writes the bytes [at, end) of `out`. REQUIRES: there is a source, and all have these bytes.
  void (*combine)(BitOperation operation, std::span<const Bytes> sources, char* out, size_t at,
                  size_t end);
};

// Those that this processor can run. The first is plain C++, and the last is the fastest.
std::vector<BitKernels> usable_bit_kernels();

}  // namespace cobnut
