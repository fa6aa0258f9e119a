#include "executor/background/rss_guard.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "executor/admission/client_memory.h"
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
constexpr int64_t kGuardSliceUs = 250;   // how long a shard is held at a time
constexpr size_t kGrowthPerDebtUs = 16;  // bytes
constexpr int64_t kDebtUsMax = 64'000;
// Growth is undone at once if so many more looks like it would reach the last sixteenth of the
// allowed overhead. The program itself takes more than half of the least overhead.
constexpr size_t kLooksAhead = 4;

// Frees what was deleted, and moves entries together. False: nothing more is due.
bool empty_spans_of(Keyspace& keyspace, const DefragLimits& limits, int64_t slice_us) {
  const int64_t deadline_us = monotonic_clock_us() + slice_us;
  while (keyspace.upkeep().free_piece()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return keyspace.upkeep().defragment(limits, slice_us);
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
  if (resident > std::max(mark, before)) {
    // Keys can fill the rest of the container between two regular checks of the clients.
    if (resident > server_.machine_bytes / 8 * 7) limit_client_memory(server_);
    const size_t growth = resident - std::max(mark, before);
    const int64_t cost_us = std::min(static_cast<int64_t>(growth / kGrowthPerDebtUs), kDebtUsMax);
    debt_us_ = std::min(debt_us_ + cost_us, kDebtUsMax);
    shards_left_ = server_.shards.size();
    if (resident + kLooksAhead * growth > mark + overhead * 7 / 16)
      return shrink_to(resident - growth, cost_us);
  } else if (!has_debt()) {
    return;
  }
  give_back();
}

void RssGuard::shrink_to(size_t resident, int64_t budget_us) {
  const int64_t end_us = monotonic_clock_us() + budget_us;
  do {
    empty_spans();
    give_back();
  } while (resident_before_ > resident && has_debt() && monotonic_clock_us() < end_us);
}

void RssGuard::pay_slice() {
  empty_spans();
  if (!has_debt()) give_back();
}

// A shard gets slices until its work is done, since spans become empty only late in a round.
void RssGuard::empty_spans() {
  const Options& options = server_.options.current();
  const size_t count = server_.shards.size(), gaps_kept = overhead_most(options.maxmemory) / 8;
  // The percentage ends a series of rounds, each of which would read all keys to move a few.
  const DefragLimits limits{
      .on = options.activedefrag,
      .ignore_bytes = std::max(gaps_kept / count, kFrameBytes),
      .lower_percent = gaps_kept * 100 / std::max<size_t>(options.maxmemory, 1)};
  const int64_t begin_us = monotonic_clock_us(), end_us = begin_us + kGuardSliceUs;
  int64_t now_us = begin_us;
  for (; shards_left_ > 0 && now_us < end_us; now_us = monotonic_clock_us()) {
    const int64_t slice_us = end_us - now_us;
    bool more = false;
    const auto run = [&] {
      more = empty_spans_of(server_.shards[next_shard_]->keyspace, limits, slice_us);
    };
    if (try_with_shard(server_, next_shard_, run, between_commands(loop_)) && more) continue;
    next_shard_ = (next_shard_ + 1) % count;
    shards_left_--;
  }
  debt_us_ = shards_left_ == 0 ? 0 : std::max<int64_t>(debt_us_ - (now_us - begin_us), 0);
}

// The pools and the heap may each keep some free bytes, for the next writes.
void RssGuard::give_back() {
  const size_t kept = overhead_most(server_.options.current().maxmemory) / 16;
  discarded_blocks().free_all();
  server_.pages.purge_dirty(kept);
  relieve_heap(kept);
  resident_before_ = std::min(resident_before_, resident_bytes());
}

}  // namespace cobnut
