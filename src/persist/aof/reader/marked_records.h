// Tells which records of an older file count, as the marks of the newest compaction say.
//
// Whole records are numbered for each shard, from the beginning of the file. The marks say how many
// shards there were then, so a start may have others. Owner: one thread that applies the file.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/hash.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::aof {

class MarkedRecords {
 public:
  static constexpr char kMisfit[] =
      "the marks of the newest cycle are not of this file, or its end is missing";

  explicit MarkedRecords(const std::vector<ShardMarks>& marks)
      : shards_log2_(marks.front().marks.shards_log2), shards_(size_t{1} << shards_log2_) {
    for (const ShardMarks& each : marks) {
      are_right_ &= each.marks.shards_log2 == shards_log2_;
      if (!are_right_) return;
      Shard& shard = shards_[each.marks.shard];
      are_right_ = shard.marks.empty() || shard.marks[0]->marks.count == each.marks.count;
      shard.marks.push_back(&each);
    }
  }

  // Counts the next whole record. Returns the marks that name it, or nullptr. Sets `used` from
  // them.
  const ShardMarks* next(Position position, bool* used) {
    Shard& shard = shard_of(position);
    const uint32_t i = shard.next++;
    if (!counts_) return nullptr;
    for (const ShardMarks* each : shard.marks) {
      if (i >= each->marks.count || !each->marks.counts_at(i)) continue;
      *used = each->marks.used_at(i);
      return each;
    }
    return nullptr;
  }

  // Between two gaps nobody knows the numbers. After the last one they are counted from the end:
  // count_rest() for each whole record that is left, then begin_rest().
  void stop() { counts_ = false; }
  void count_rest(Position position) { shard_of(position).rest++; }
  void begin_rest() {
    counts_ = true;
    for (Shard& shard : shards_) {
      const uint32_t count = shard.marks.empty() ? shard.rest : shard.marks[0]->marks.count;
      are_right_ &= shard.rest <= count;
      shard.next = count - shard.rest;
    }
  }

  // Whether the marks fit this file. At its end, they must have counted all its whole records.
  bool are_right() const { return are_right_; }
  bool are_all_seen() const {
    return std::ranges::all_of(shards_, [](const Shard& shard) {
      return shard.marks.empty() || shard.marks[0]->marks.count == shard.next;
    });
  }

 private:
  struct Shard {
    std::vector<const ShardMarks*> marks;  // one for each database
    uint32_t next = 0;
    uint32_t rest = 0;
  };
  Shard& shard_of(Position position) {
    constexpr unsigned kSlotsLog2 = 14;
    static_assert(kSlots == 1u << kSlotsLog2);
    return shards_[slot_of(position) >> (kSlotsLog2 - shards_log2_)];
  }

  const unsigned shards_log2_;
  std::vector<Shard> shards_;
  bool counts_ = true;
  bool are_right_ = true;
};

}  // namespace cobnut::aof
