// Moves entries out of thin spans, so that these spans go back to the system. Deletes leave most
// spans of the pool with a few entries, and a span can only be given back when it is empty.
//
// A round looks at how full each span is. It retires the thinnest ones: as many as would be empty
// if the others were full. Then it walks over the segments of all tables, whose lines have the
// handles, and moves each block that lies in a retired span. So nothing is looked up or hashed.
// Segments may move, split and merge between two slices, and the round may miss some keys then.
// The spans that still hold something are reopened at the end, and the next round has its turn.
//
// A round also retires the spans that are too large for a pool that has shrunk.
//
// Between two slices nobody has a pointer to an entry, except for LastFound, which Keyspace
// forgets. The expiry wheel and SCAN name positions, not handles. Besides entries the pool holds
// only the armed ticks of segments (cells.h), and the header of the segment has their handle.
//
// Owner: the thread that holds the shard. Cost: a key takes 2 ns to pass and about 150 ns to move.
#pragma once

#include <algorithm>
#include <cstdint>

#include "keyspace/table/segment_store.h"
#include "memory/pool.h"
#include "metrics/counters.h"

namespace cobnut {

// From which waste on defragmentation begins. The waste is what the spans have beyond their blocks.
// Then rounds follow until a quarter of ignore_bytes is left, or until they gain nothing.
struct DefragLimits {
  bool on = true;              // false: a round that has begun is given up
  size_t ignore_bytes = 0;     // of the shard's pool
  uint64_t lower_percent = 0;  // of the bytes in use
  size_t heap_gaps = 0;        // bytes, if the heap has more gaps than that (value_defrag.h)
};

struct DefragCounts {
  Counter moved;   // entries, and armed ticks
  Counter stayed;  // keys that a round has passed
};

// The waste that a round could not mend. The next round waits until there is a quarter more.
class DefragBackoff {
 public:
  void set(size_t waste) { waste_ = waste; }  // 0: no backoff
  bool is_on() const { return waste_ > 0; }
  bool is_ended_by(size_t waste) {
    waste_ = std::min(waste_, waste);
    return waste > waste_ + waste_ / 4;
  }
  // Keys have changed. After 900 calls, a minute or two of writes, the same waste ends the backoff.
  void shorten() { waste_ -= waste_ / 4096; }

 private:
  size_t waste_ = 0;  // bytes
};

class Defrag {
 public:
  Defrag(Pool& pool, SegmentStore& segments) : pool_(pool), segments_(segments) {}
  Defrag(const Defrag&) = delete;
  Defrag& operator=(const Defrag&) = delete;

  // True: a round has begun, or is worth it.
  bool due(const DefragLimits& limits);
  // About 10 us of a round. REQUIRES: due().
  void step(const DefragLimits& limits);

  DefragCounts& counts() { return counts_; }
  DefragBackoff& backoff() { return backoff_; }

 private:
  enum class Phase : uint8_t { kIdle, kSurvey, kRetire, kMove, kReopen };
  static constexpr uint32_t kFills = 64;

  size_t waste() const { return pool_.committed_bytes() - pool_.used_bytes(); }
  void begin(Phase phase);
  void survey();
  void choose();
  void retire();
  void move();
  bool move_lines(Segment* segment, uint32_t begin, uint32_t end);
  void reopen();

  Pool& pool_;
  SegmentStore& segments_;
  DefragCounts counts_;
  Phase phase_ = Phase::kIdle;
  bool underway_ = false;         // rounds follow each other
  bool has_left_blocks_ = false;  // in spans that this round has retired
  uint8_t retries_ = 0;
  size_t held_before_ = 0;  // when the round began: bytes in spans, and in blocks
  size_t used_before_ = 0;
  DefragBackoff backoff_;

  uint32_t span_ = 0;                // where survey(), retire() and reopen() go on
  uint32_t frames_by_fill_[kFills];  // of the spans that are so many 64ths full
  uint32_t fill_retired_ = 0;        // emptier spans are retired, and of this fill so many frames:
  uint32_t last_retired_ = 0;
  uint32_t retired_ = 0;  // frames

  uint32_t class_ = 0;    // where move() goes on: from the last segment of a class to the first
  uint32_t segment_ = 0;  // the one before this
  uint32_t line_ = 0;
};

}  // namespace cobnut
