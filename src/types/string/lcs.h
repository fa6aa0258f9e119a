// Computes the longest common subsequence of two strings. Ties are broken as in Redis's LCS, so the
// reported ranges are the same. It takes O(n * m / 64) time. The table has one bit per cell, which
// is 1/32 of the size of Redis's table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// A contiguous match, given by the positions of its first and last byte in each string.
struct LcsRange {
  uint32_t a_first, a_last;
  uint32_t b_first, b_last;

  uint32_t length() const { return a_last - a_first + 1; }
};

struct Lcs {
  uint32_t length = 0;
  std::string common;            // the subsequence; set only with LcsOutput::kPath
  std::vector<LcsRange> ranges;  // set only with kPath; the last match comes first, as in Redis
};

enum class LcsOutput : uint8_t { kLength, kPath };
Lcs longest_common_subsequence(Bytes a, Bytes b, LcsOutput want);

}  // namespace cobnut
