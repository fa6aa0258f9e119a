// How much of its time a loop gives to defragmentation (keyspace/defrag/defrag.h), by the
// active-defrag-* options: from cycle-min to cycle-max percent, the more the more its shards waste.
// A shard is held for active-defrag-cycle-us at a time. Owner: the loop's thread.
#pragma once

#include <cstdint>

#include "config/options.h"
#include "keyspace/defrag/defrag.h"
#include "memory/large.h"
#include "metrics/counters.h"

namespace cobnut {

class Keyspace;

// The gaps of the heap, if the options call them too many. Else none.
HeapGaps gaps_to_defragment(const Options& options, bool full);

class DefragPace {
 public:
  explicit DefragPace(LoopCounters& counters) : counters_(counters) {}

  // Once before the shards of the loop have their turns. `shards`: of the process. `full`: its data
  // are close to maxmemory, and a quarter of the waste that is usually ignored is too much.
  void begin(const Options& options, size_t shards, bool full);
  // Gives a shard, which is held, its slice. True: more is due.
  bool run(Keyspace& keyspace);
  bool has_time() const { return credit_us_ > 0; }
  void end(bool is_more_due);
  int64_t pause_ms() const;  // until half of a tick is earned, so a late timer loses no time

 private:
  LoopCounters& counters_;
  DefragLimits limits_;
  int64_t slice_us_ = 0;
  int64_t lower_ = 0, upper_ = 0, cycle_min_ = 0, cycle_max_ = 0;  // percent
  int64_t began_us_ = 0;                                           // monotonic
  int64_t credit_us_ = 0;      // what may be spent; negative: too much was
  uint64_t heap_percent_ = 0;  // what the heap wastes, if that is too much
  int64_t percent_ = 0;        // the share of time while work is due
  int64_t wasted_most_ = 0;    // percent, in the worst shard that needs work
};

}  // namespace cobnut
