#include "executor/background/rss_guard.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "executor/eviction/eviction.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/upkeep.h"
#include "memory/discarded.h"
#include "memory/large.h"
#include "memory/pages.h"
#include "memory/process_memory.h"
#include "shard/lock_checks.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

constexpr size_t kGrowthPerMs = 8 << 20;  // bytes: no loop makes memory resident faster
constexpr size_t kLookMsMax = 100;
constexpr int64_t kGuardSliceUs = 250;        // how long a shard is held at a time
constexpr size_t kGrowthPerSlice = 32 << 10;  // bytes: half of a span
constexpr size_t kHaste = 8;  // multiplies the slices in the last quarter of the allowed overhead
constexpr size_t kSlicesMax = 256;      // maximum slices in one look()
constexpr size_t kShardsPerSlice = 64;  // this many shards with little work count as one slice

// Frees what was deleted, and moves entries together. False: nothing more is due.
bool empty_spans_of(Keyspace& keyspace, const DefragLimits& limits) {
  const int64_t deadline_us = monotonic_clock_us() + kGuardSliceUs;
  while (keyspace.upkeep().free_piece()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return keyspace.upkeep().defragment(limits, kGuardSliceUs);
}

}  // namespace

void RssGuard::look(int64_t now_ms) {
  DEBUG_ASSERT(holds_no_shard());
  const size_t limit = server_.options.current().maxmemory;
  const size_t overhead = overhead_most(limit);
  // The tier's buffers are not waste.
  const size_t of_tier = server_.tier ? server_.tier->memory_bytes() : 0;
  const size_t mark = std::max(limit, server_.budget.used()) + of_tier +
                      overhead_of_threads(server_) + overhead / 2;
  const size_t resident = resident_bytes();
  const size_t before = std::exchange(resident_before_, resident);
  const size_t quiet_ms = (mark - std::min(mark, resident)) / (kGrowthPerMs * server_.loops.size());
  next_look_ms_ = now_ms + static_cast<int64_t>(std::clamp<size_t>(quiet_ms, 1, kLookMsMax));
  if (resident <= std::max(mark, before)) return;
  const size_t haste = resident > mark + overhead / 4 ? kHaste : 1;
  const size_t slices = (resident - std::max(mark, before)) * haste / kGrowthPerSlice + 1;
  empty_spans(overhead / 8, std::min(slices, kSlicesMax));
  give_back(overhead / 16);
  resident_before_ = resident_bytes();
}

// A shard gets slices until its work is done, since spans become empty only late in a round.
void RssGuard::empty_spans(size_t gaps_kept, size_t slices) {
  const size_t count = server_.shards.size();
  const DefragLimits limits{.on = server_.options.current().activedefrag,
                            .ignore_bytes = std::max(gaps_kept / count, kFrameBytes)};
  for (size_t passed = 0; passed < count && slices > 0;) {
    bool more = false;
    const auto run = [&] { more = empty_spans_of(server_.shards[next_shard_]->keyspace, limits); };
    if (try_with_shard(server_, next_shard_, run, between_commands(loop_)) && more) {
      slices--;
    } else {
      next_shard_ = (next_shard_ + 1) % count;
      if (++passed % kShardsPerSlice == 0) slices--;
    }
  }
}

// The pools and the heap may each keep so many free bytes, for the next writes.
void RssGuard::give_back(size_t kept) {
  while (discarded_blocks().step()) {
  }
  server_.pages.purge_dirty(kept);
  relieve_heap(kept);
}

}  // namespace cobnut
