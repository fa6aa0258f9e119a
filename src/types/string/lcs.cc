#include "types/string/lcs.h"

#include <algorithm>
#include <bit>

namespace cobnut {
namespace {

// One bit per pair of positions: whether, where the bytes differ, the longer common subsequence
// leaves out a's byte.
class Choices {
 public:
  Choices(size_t rows, size_t columns) : rows_(rows), words_(rows * ((columns + 63) / 64)) {}

  // Sets the bits of 64 columns. REQUIRES: `column` is a multiple of 64.
  void set(size_t row, size_t column, uint64_t bits) { words_[column / 64 * rows_ + row] = bits; }
  bool get(size_t row, size_t column) const {
    return (words_[column / 64 * rows_ + row] >> (column % 64)) & 1;
  }

 private:
  size_t rows_;
  std::vector<uint64_t> words_;
};

// Fills `choices` (if not null) and returns the length.
//
// In the textbook table, a length equals its left neighbour or exceeds it by one. So a row is a bit
// vector, and one addition makes the next row of it: the carry moves each step left to the first
// match after the step before. This fills the table in stripes of 64 columns.
uint32_t measure(Bytes a, Bytes b, Choices* choices) {
  if (a.empty() || b.empty()) return 0;
  std::vector<uint8_t> carries(a.size());  // from one stripe to the next
  uint64_t columns_with[256] = {};         // by byte
  uint32_t length = 0;
  for (size_t column = 0; column < b.size(); column += 64) {
    const Bytes stripe = b.substr(column, 64);
    for (size_t j = 0; j < stripe.size(); ++j)
      columns_with[static_cast<uint8_t>(stripe[j])] |= uint64_t{1} << j;
    uint64_t level = UINT64_MAX;  // the columns whose length equals their left neighbour's
    for (size_t i = 0; i < a.size(); ++i) {
      const uint64_t matches = level & columns_with[static_cast<uint8_t>(a[i])];
      const uint64_t sum = level + matches + carries[i];
      carries[i] = static_cast<uint8_t>((matches | (level & ~sum)) >> 63);
      level = sum | (level ^ matches);
      if (choices != nullptr) choices->set(i, column, ~level);
    }
    length += static_cast<uint32_t>(std::popcount(~level));
    for (const char byte : stripe) columns_with[static_cast<uint8_t>(byte)] = 0;
  }
  return length;
}

// Walks back from the ends along the choices.
void trace(Bytes a, Bytes b, const Choices& choices, Lcs* lcs) {
  size_t i = a.size(), j = b.size();
  bool in_run = false;
  while (i > 0 && j > 0) {
    if (a[i - 1] != b[j - 1]) {
      in_run = false;
      choices.get(i - 1, j - 1) ? --i : --j;
      continue;
    }
    --i;
    --j;
    lcs->common.push_back(a[i]);
    const auto at_a = static_cast<uint32_t>(i), at_b = static_cast<uint32_t>(j);
    if (in_run) {
      lcs->ranges.back().a_first = at_a;
      lcs->ranges.back().b_first = at_b;
    } else {
      lcs->ranges.push_back({at_a, at_a, at_b, at_b});
      in_run = true;
    }
  }
  std::reverse(lcs->common.begin(), lcs->common.end());
}

}  // namespace

Lcs longest_common_subsequence(Bytes a, Bytes b, LcsOutput want) {
  Lcs lcs;
  if (want == LcsOutput::kLength) {
    lcs.length = measure(a, b, nullptr);
    return lcs;
  }
  Choices choices(a.size(), b.size());
  lcs.length = measure(a, b, &choices);
  trace(a, b, choices, &lcs);
  return lcs;
}

}  // namespace cobnut
