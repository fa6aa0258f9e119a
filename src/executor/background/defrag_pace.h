// Decides how much of its time a loop spends on defragmentation (keyspace/defrag/defrag.h). The
// share grows from active-defrag-cycle-min to active-defrag-cycle-max percent as the loop's shards
// waste more memory. A shard is held for active-defrag-cycle-us at a time.
// Owner: the loop's thread.
#pragma once

#include <cstdint>

#include "config/options.h"
#include "keyspace/defrag/defrag.h"
#include "memory/large.h"
#include "metrics/counters.h"

namespace cobnut {

class Keyspace;

// Returns the heap's unused gaps if they exceed the active-defrag-* thresholds, or else an empty
// HeapGaps.
HeapGaps gaps_to_defragment(const Options& options, bool full);

class DefragPace {
 public:
  explicit DefragPace(LoopCounters& counters) : counters_(counters) {}

  // Starts a tick. Call it once before run() is called for the loop's shards. `shards` is the
  // number of shards in the process. `full` means that the data are close to maxmemory, which
  // divides the tolerated waste by four.
  void begin(const Options& options, size_t shards, bool full);
  // Defragments one shard for one time slice. Returns true if the shard needs more.
  // REQUIRES: the shard is held.
  bool run(Keyspace& keyspace);
  bool has_time() const { return credit_us_ > 0; }
  void end(bool is_more_due);
  // Returns the ms to wait before the next tick. That is when half of the maximum credit_us_ is
  // earned, so a late timer loses no defragmentation time.
  int64_t pause_ms() const;

 private:
  LoopCounters& counters_;
  DefragLimits limits_;
  int64_t slice_us_ = 0;
  // The lower and upper thresholds of waste, and the minimum and maximum share of time, in percent.
  int64_t lower_ = 0, upper_ = 0, cycle_min_ = 0, cycle_max_ = 0;
  int64_t began_us_ = 0;       // monotonic time of the last begin()
  int64_t credit_us_ = 0;      // time that may still be spent; negative after an overrun
  uint64_t heap_percent_ = 0;  // percentage that the heap wastes, or 0 if below the threshold
  int64_t percent_ = 0;        // percentage of the loop's time to spend while work is due
  int64_t wasted_most_ = 0;    // highest percentage of waste among the shards that need work
};

}  // namespace cobnut
