#include "main/memory_trimmer.h"

#include <algorithm>

#include "executor/background/rss_guard.h"
#include "executor/eviction/background_eviction.h"
#include "executor/eviction/eviction.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {

void MemoryTrimmer::tick() {
  const size_t used = server_.budget.used();
  const size_t limit = limit_if_near();
  const QueryBudget::Stats queries = server_.query_budget.stats();
  const bool ends_second = ++ticks_ % kTicksPerSecond == 0;
  if (is_quiet(used, queries.bytes) && server_.budget.withheld() <= withheld_most(limit) &&
      !ends_second)
    return;
  // A look at the heap takes 15 us, and more with many threads. It has much free memory only in
  // these two cases.
  if (limit > 0) {
    relieve_heap(std::max(kHeapDirtyMax / 4, limit / 64));
  } else if (data_has_shrunk(used)) {
    relieve_heap(std::max(kHeapDirtyMax, used / 20));
  }
  withhold(limit, queries.bytes - queries.cursor_bytes);
  if (!ends_second) return;
  decay_heap();
  heap_stats();  // for heap_gaps(), by which long values are moved
}

bool MemoryTrimmer::is_quiet(size_t used, size_t query_bytes) {
  const std::pair<size_t, uint64_t> seen{used, server_.sums.sizes().changes};
  if (std::exchange(previous_sample_, seen) != seen || query_bytes > 0)
    quiet_from_ = ticks_ + kTicksOfFreeing;
  return ticks_ >= quiet_from_;
}

size_t MemoryTrimmer::limit_if_near() {
  const OptionsReadGuard reads(server_.options);
  return is_nearly_full(server_) ? server_.options.current().maxmemory : 0;
}

bool MemoryTrimmer::data_has_shrunk(size_t used) {
  peak_used_ = std::max(peak_used_, used);
  if (used + PagePool::kDirtyBytesMax < peak_used_) {
    peak_used_ = used;
    look_until_ = ticks_ + kTicksOfFreeing;
  }
  return ticks_ < look_until_;
}

size_t MemoryTrimmer::wasted() const {
  const HeapStats heap = heap_stats();
  const auto sizes = server_.sums.sizes();
  // On average half of a shard's newest span was never written, so it is not resident.
  const size_t unwritten = server_.pages.has_sheets() ? 0 : server_.shards.size() * kSpanBytes / 2;
  return heap.resident - std::min(heap.resident, heap.allocated) +
         (sizes.pool_committed - std::min(sizes.pool_committed, sizes.pool_used + unwritten)) +
         server_.pages.dirty_bytes() + server_.pages.dirty_sheet_bytes();
}

// In small steps: what was evicted leaves a gap first, and the heap gives it back later. The data
// get memory back more slowly than they lose it, because gaps come in waves of some seconds.
void MemoryTrimmer::withhold(size_t limit, size_t query_bytes) {
  const size_t most = withheld_most(limit);
  const size_t withheld = std::min(server_.budget.withheld(), most);
  if (server_.budget.withheld() > most) server_.budget.withhold(most);
  if (limit == 0) return;
  const size_t step = limit / 256;
  // Half is left to the program itself, and to large values that were just evicted.
  // What queries have freed since the heap was relieved looks like a gap, and must cost no key.
  const size_t allowed =
      overhead_most(limit) / 2 + overhead_of_threads(server_) + withheld + query_bytes;
  const size_t waste = wasted();
  if (waste > allowed) {
    server_.budget.withhold(std::min(withheld + 2 * step, most));
  } else if (withheld > 0 && waste + 2 * step < allowed && ticks_ % kTicksPerSecond == 0) {
    server_.budget.withhold(withheld - std::min(withheld, step));
  }
}

}  // namespace cobnut
