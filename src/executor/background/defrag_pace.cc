#include "executor/background/defrag_pace.h"

#include <algorithm>

#include "base/clock.h"
#include "keyspace/keyspace.h"
#include "keyspace/upkeep.h"
#include "memory/size_classes.h"

namespace cobnut {
namespace {

constexpr int64_t kTickMost = 500;  // us: for so long the loop's own clients may wait

int64_t waste_percent_ignored(const Options& options, bool full) {
  return options.active_defrag_threshold_lower / (full ? 4 : 1);
}

}  // namespace

HeapGaps gaps_to_defragment(const Options& options, bool full) {
  const HeapGaps gaps = heap_gaps();
  const bool is_thin = gaps.bytes > options.active_defrag_ignore_bytes &&
                       static_cast<int64_t>(gaps.percent) > waste_percent_ignored(options, full);
  return is_thin ? gaps : HeapGaps{};
}

void DefragPace::begin(const Options& options, size_t shards, bool full) {
  lower_ = waste_percent_ignored(options, full);
  // With many shards, each shard's share would be less than a sheet, and so little waste frees no
  // sheet.
  const size_t ignored = options.active_defrag_ignore_bytes;
  limits_ = {.on = options.activedefrag,
             .ignore_bytes = std::max(ignored / shards, std::min(ignored / 16, kFrameBytes)),
             .lower_percent = static_cast<uint64_t>(lower_)};
  const HeapGaps gaps = gaps_to_defragment(options, full);
  limits_.heap_gaps = gaps.bytes;
  heap_percent_ = gaps.percent;
  slice_us_ = std::max<int64_t>(options.active_defrag_cycle_us, 1);
  upper_ = options.active_defrag_threshold_upper;
  cycle_min_ = options.active_defrag_cycle_min;
  cycle_max_ = std::max(cycle_min_, options.active_defrag_cycle_max);
  const int64_t now_us = monotonic_clock_us();
  const int64_t earned_us = (now_us - began_us_) * std::max(percent_, cycle_min_) / 100;
  credit_us_ = std::min(credit_us_ + earned_us, std::max(kTickMost, slice_us_));
  began_us_ = now_us;
  wasted_most_ = -1;
}

bool DefragPace::run(Keyspace& keyspace) {
  const int64_t begin_us = monotonic_clock_us();
  if (!keyspace.upkeep().defragment(limits_, has_time() ? slice_us_ : 0)) return false;
  const int64_t spent_us = monotonic_clock_us() - begin_us;
  credit_us_ -= spent_us;
  counters_.defrag_us.add(static_cast<uint64_t>(spent_us));
  const uint64_t used = std::max<uint64_t>(keyspace.stats().pool_used.get(), 1);
  const uint64_t held = keyspace.stats().pool_committed.get();
  const uint64_t wasted = std::max(held > used ? (held - used) * 100 / used : 0, heap_percent_);
  wasted_most_ = std::max(wasted_most_, static_cast<int64_t>(std::min<uint64_t>(wasted, 1000)));
  return true;
}

int64_t DefragPace::pause_ms() const {
  return (kTickMost / 2 - credit_us_) * 100 / std::max<int64_t>(percent_, 1) / 1000;
}

// If no shard had its turn, the pace stays.
void DefragPace::end(bool is_more_due) {
  if (!is_more_due) {
    percent_ = 0;
  } else if (wasted_most_ >= 0) {
    const int64_t range = std::max<int64_t>(upper_ - lower_, 1);
    const int64_t above = std::clamp<int64_t>(wasted_most_ - lower_, 0, range);
    percent_ = cycle_min_ + (cycle_max_ - cycle_min_) * above / range;
  }
  counters_.defrag_percent.set(static_cast<uint64_t>(percent_));
  if (percent_ == 0) {
    counters_.defrag_since_ms.set(0);
  } else if (counters_.defrag_since_ms.get() == 0) {
    counters_.defrag_since_ms.set(static_cast<uint64_t>(monotonic_clock_ms()));
  }
}

}  // namespace cobnut
