// The rank of a key says how soon it should go. Ranks of one group mean the same in every shard
// (R1), and the bar is the least rank that may go (R2). sweep.h has the rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "keyspace/eviction/usage.h"

namespace cobnut {

struct Bar {
  static constexpr int64_t kNone = INT64_MIN;  // a hand then compares only neighbours

  int64_t least_rank = kNone;
  Ranking ranking = Ranking::kRecency;
  uint8_t salt = 0;

  bool exists() const { return least_rank != kNone; }
  int64_t coldness() const { return least_rank >> 8; }
  // The tag of the key's slot breaks ties, so that equal keys go evenly from all shards.
  int64_t rank(int64_t coldness, uint8_t tag) const { return coldness * 256 + (tag ^ salt); }
};

// What a survey asks of one shard: the ranks of some keys of a group, chosen evenly.
struct RankSample {
  Bar bar;                // only its ranking and its salt
  size_t size_max = 0;    // of `ranks`
  uint64_t work_max = 0;  // it limits the search where few keys belong to the group
  std::vector<int64_t> ranks;

  static constexpr uint64_t kWorkToReadLine = 8;  // with its entries. Passing a line is 1
  void add(int64_t coldness, uint8_t tag) {
    if (ranks.size() < size_max) ranks.push_back(bar.rank(coldness, tag));
  }
  // False: the shard has given enough.
  bool goes_on_after(bool has_read_line) { return spend(has_read_line ? kWorkToReadLine : 1); }
  bool spend(uint64_t work) {
    work_max -= std::min(work_max, work);
    return work_max > 0 && ranks.size() < size_max;
  }
};

// The limit keeps the rank within 64 bits. It lies 500,000 years ahead.
constexpr int64_t coldness_by_deadline(int64_t expiry_ms) {
  return -std::clamp<int64_t>(expiry_ms, 0, int64_t{1} << 54);
}

}  // namespace cobnut
