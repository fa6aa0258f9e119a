// A key's rank says how soon it should be evicted, the highest first. The bar is the threshold for
// eviction, that is the lowest rank that may be evicted (R2). Within one domain of keys, a rank
// means the same in every shard (R1). sweep.h has these rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "keyspace/eviction/usage.h"

namespace cobnut {

struct Bar {
  static constexpr int64_t kNone = INT64_MIN;  // No bar is set, so a hand compares neighbours.

  int64_t least_rank = kNone;
  Ranking ranking = Ranking::kRecency;
  uint8_t salt = 0;

  bool exists() const { return least_rank != kNone; }
  int64_t coldness() const { return least_rank >> 8; }
  // Returns a key's rank. The tag byte of its slot breaks ties, so equally cold keys leave all
  // shards evenly.
  int64_t rank(int64_t coldness, uint8_t tag) const { return coldness * 256 + (tag ^ salt); }
};

// Collects the ranks of evenly chosen keys of a domain. A survey sets the bar from this sample.
struct RankSample {
  Bar bar;                // Only its ranking and its salt are used.
  size_t size_max = 0;    // Maximum size of `ranks`.
  uint64_t work_max = 0;  // Remaining search effort, which matters if the domain has few keys.
  std::vector<int64_t> ranks;

  // Work to read a line and its entries. Skipping a line costs 1.
  static constexpr uint64_t kWorkToReadLine = 8;
  void add(int64_t coldness, uint8_t tag) {
    if (ranks.size() < size_max) ranks.push_back(bar.rank(coldness, tag));
  }
  // These two charge `work_max`. They return false once the sample is full or the work is used up.
  bool goes_on_after(bool has_read_line) { return spend(has_read_line ? kWorkToReadLine : 1); }
  bool spend(uint64_t work) {
    work_max -= std::min(work_max, work);
    return work_max > 0 && ranks.size() < size_max;
  }
};

// Under volatile-ttl, an earlier expiry is colder. The clamp, at 500,000 years, keeps the rank
// within 64 bits.
constexpr int64_t coldness_by_deadline(int64_t expiry_ms) {
  return -std::clamp<int64_t>(expiry_ms, 0, int64_t{1} << 54);
}

}  // namespace cobnut
