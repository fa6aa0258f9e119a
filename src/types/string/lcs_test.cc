#include "types/string/lcs.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace cobnut;

namespace {

// The textbook table. On a tie, the way back leaves out the byte of b.
std::string slow_common(Bytes a, Bytes b) {
  std::vector<std::vector<uint32_t>> length(a.size() + 1, std::vector<uint32_t>(b.size() + 1, 0));
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      length[i][j] = a[i - 1] == b[j - 1] ? length[i - 1][j - 1] + 1
                                          : std::max(length[i - 1][j], length[i][j - 1]);
    }
  }
  std::string common;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] == b[j - 1]) {
      common.insert(0, 1, a[--i]);
      --j;
    } else {
      length[i - 1][j] > length[i][j - 1] ? --i : --j;
    }
  }
  return common;
}

bool is_subsequence(Bytes part, Bytes whole) {
  size_t at = 0;
  for (char c : whole) at += at < part.size() && part[at] == c;
  return at == part.size();
}

}  // namespace

TEST_CASE("nothing in common") {
  const Lcs lcs = longest_common_subsequence("abc", "xyz", LcsOutput::kPath);
  CHECK(lcs.length == 0);
  CHECK(lcs.common.empty());
  CHECK(lcs.ranges.empty());
  CHECK(longest_common_subsequence("", "", LcsOutput::kPath).length == 0);
  CHECK(longest_common_subsequence("", "x", LcsOutput::kLength).length == 0);
}

TEST_CASE("random strings: length, subsequence and ranges agree") {
  std::mt19937 random(7);
  for (int round = 0; round < 300; ++round) {
    std::string a(random() % 80, ' '), b(random() % 200, ' ');
    const unsigned letters = round % 3 == 0 ? 256 : 3;
    for (char& c : a) c = static_cast<char>('a' + random() % letters);
    for (char& c : b) c = static_cast<char>('a' + random() % letters);
    const Lcs lcs = longest_common_subsequence(a, b, LcsOutput::kPath);
    REQUIRE(lcs.common == slow_common(a, b));
    CHECK(longest_common_subsequence(a, b, LcsOutput::kLength).length == lcs.length);
    CHECK(lcs.common.size() == lcs.length);
    CHECK(is_subsequence(lcs.common, a));
    CHECK(is_subsequence(lcs.common, b));
    std::string joined;
    for (auto range = lcs.ranges.rbegin(); range != lcs.ranges.rend(); ++range) {
      REQUIRE(range->b_last - range->b_first + 1 == range->length());
      const std::string run = a.substr(range->a_first, range->length());
      CHECK(run == b.substr(range->b_first, range->length()));
      joined += run;
    }
    CHECK(joined == lcs.common);
  }
}
