// Defragments a shard's pool. It moves entries out of sparsely used spans, so that those spans can
// be returned to the system. Deletes leave a few entries in most spans, and only an empty span can
// be returned.
//
// A round first measures how full each span is. Then it "retires" the emptiest spans, which closes
// them to new allocations. It retires as many as would be empty if the others were full. Next it
// walks over the segments of all hash tables, whose lines hold the handles, and moves each block
// that lies in a retired span. So no key is looked up or hashed. Segments may move, split and merge
// between two time slices, so a round may miss some keys. Retired spans that are not empty at the
// end are reopened, and left to the next round.
//
// A round also retires the spans that are too large for a pool that has shrunk.
//
// Moving is safe because no pointer to an entry survives between two slices, except for LastFound,
// which Keyspace clears. The expiry wheel and SCAN use positions, not handles. Besides entries, the
// pool holds only the timer ticks of segments (cells.h), whose handle is in the segment's header.
//
// Owner: the thread that holds the shard. Cost: 2 ns to check a key, and about 150 ns to move it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "keyspace/table/segment_store.h"
#include "memory/pool.h"
#include "metrics/counters.h"

namespace cobnut {

// The thresholds at which defragmentation begins. "Waste" is the memory of the pool's spans that
// holds no block. Once begun, rounds continue until the waste is down to a quarter of ignore_bytes,
// or until they gain nothing.
struct DefragLimits {
  bool on = true;              // if this is false, even a round in progress is abandoned
  size_t ignore_bytes = 0;     // the shard's pool must waste more than this
  uint64_t lower_percent = 0;  // the waste must also exceed this percentage of the bytes in use
  // Bytes in the gaps of the heap if these need defragmenting (value_defrag.h), otherwise 0.
  size_t heap_gaps = 0;
};

struct DefragCounts {
  Counter moved;   // blocks that were moved, including the segments' timer ticks
  Counter stayed;  // keys that a round checked and left in place
};

// Remembers the waste that a round could not reclaim. The next round waits until the waste has
// grown by a quarter.
class DefragBackoff {
 public:
  void set(size_t waste) { waste_ = waste; }  // 0 switches the backoff off
  bool is_on() const { return waste_ > 0; }
  bool is_ended_by(size_t waste) {
    waste_ = std::min(waste_, waste);
    return waste > waste_ + waste_ / 4;
  }
  // Call this when keys have changed. After 900 calls, which is a minute or two of writes, the
  // backoff ends even if the waste has not grown.
  void shorten() { waste_ -= waste_ / 4096; }

 private:
  size_t waste_ = 0;  // in bytes
};

class Defrag {
 public:
  Defrag(Pool& pool, SegmentStore& segments) : pool_(pool), segments_(segments) {}
  Defrag(const Defrag&) = delete;
  Defrag& operator=(const Defrag&) = delete;

  // Returns true if a round is in progress, or if the waste justifies a new one.
  bool due(const DefragLimits& limits);
  // Runs about 10 us of a round. REQUIRES: due().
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
  bool underway_ = false;         // whether a series of rounds is in progress
  bool has_left_blocks_ = false;  // whether blocks remain in spans that this round retired
  uint8_t retries_ = 0;
  // The pool's committed bytes and used bytes when the round began.
  size_t held_before_ = 0;
  size_t used_before_ = 0;
  DefragBackoff backoff_;

  uint32_t span_ = 0;  // the span at which survey(), retire() and reopen() continue
  // A histogram. Element i is the total size, in frames, of the spans that are i/64 full.
  uint32_t frames_by_fill_[kFills];
  // Spans with a lower fill than fill_retired_ are retired. Among the spans with exactly that fill,
  // last_retired_ frames are still to be retired.
  uint32_t fill_retired_ = 0;
  uint32_t last_retired_ = 0;
  uint32_t retired_ = 0;  // size of the spans that this round has retired, in frames

  // These three fields say where move() continues. It goes from the last segment of a class to the
  // first.
  uint32_t class_ = 0;
  uint32_t segment_ = 0;  // index of the current segment plus one
  uint32_t line_ = 0;
};

}  // namespace cobnut
