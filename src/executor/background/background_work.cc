#include "executor/background/background_work.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/ticks.h"
#include "executor/admission/client_memory.h"
#include "executor/background/background_eviction.h"
#include "executor/held_shards.h"
#include "keyspace/upkeep.h"
#include "memory/discarded.h"

namespace cobnut {
namespace {

constexpr int64_t kSliceUs = 500;
constexpr int64_t kSliceForWritersUs = 1500;  // of eviction, while clients wait for it

NextSlice keep_up(const ShardSlice& slice) {
  Upkeep& upkeep = slice.shard.keyspace.upkeep();
  if (upkeep.run(slice.deadline_us - monotonic_clock_us())) return NextSlice::kOverdue;
  return upkeep.next_expiry_ms() != INT64_MAX ? NextSlice::kSoon : NextSlice::kIdle;
}

NextSlice sort_into_maps(const ShardSlice& slice) {
  return overdue_if(slice.shard.sorter.run(slice.deadline_us));
}

NextSlice repack(const ShardSlice& slice) {
  return overdue_if(slice.server.compression.repack_slice(slice.shard));
}

NextSlice tidy_tables(const ShardSlice& slice) {
  slice.server.tracking.tend(slice.shard.lock.id());
  slice.shard.fetches.sweep(slice.shard.keyspace.clock_ms());
  return NextSlice::kIdle;
}

// A slice of what this loop's clients sent and were owed. True: more is left.
bool free_discarded() {
  if (discarded_blocks().empty()) return false;
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  while (discarded_blocks().step()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

}  // namespace

BackgroundWork::BackgroundWork(Server& server, size_t index, LoopPort& loop)
    : gaps(server, loop),
      server_(server),
      index_(index),
      loop_(loop),
      defrag_(server.counters[index]) {
  const auto defragment = [this](const ShardSlice& slice) {
    return overdue_if(defrag_.run(slice.shard.keyspace));
  };
  tasks_ = {keep_up, sort_into_maps, repack, defragment, tidy_tables};
}

NextSlice BackgroundWork::on_timer(int64_t now_ms) {
  const uint64_t begin = ticks();
  const NextSlice next = run_tasks();
  bool is_overdue = free_discarded();
  const bool writers_wait = server_.holds.has(Hold::kEvictionBehind);
  is_overdue |= evict_in_background(server_, loop_, writers_wait ? kSliceForWritersUs : kSliceUs);
  is_overdue |= evict_maps_in_background(server_, loop_, kSliceUs);
  const auto took_ms = static_cast<int64_t>(ticks_to_ns(ticks() - begin, tick_scale()) / 1'000'000);
  const int64_t threshold_ms = server_.options.current().latency_monitor_threshold;
  if (threshold_ms > 0 && took_ms >= threshold_ms)
    server_.latency.add("expire-cycle", moment_at(now_ms), took_ms);
  if (index_ == 0) sample_rates(now_ms);
  return is_overdue ? NextSlice::kOverdue : next;
}

NextSlice BackgroundWork::run_tasks() {
  NextSlice next = NextSlice::kIdle;
  defrag_.begin(server_.options.current(), server_.shards.size(), is_nearly_full(server_));
  for (size_t i = index_; i < server_.shards.size(); i += server_.loops.size()) {
    HeldShards held(server_, server_.shards.all().subspan(i, 1), &loop_);
    if (!held.entered()) {
      next = std::min(next, NextSlice::kSoon);
      continue;
    }
    const ShardSlice slice{server_, *server_.shards[i], held.effects(),
                           monotonic_clock_us() + kSliceUs};
    for (const ShardTask& task : tasks_) next = std::min(next, task(slice));
  }
  defrag_.end();
  return next;
}

// One command may take far more than is left of maxmemory. What has to go for it goes before the
// next command, so that clients hear of it in this order. While clients wait for room,
// each turn evicts.
bool BackgroundWork::relieve_memory() {
  const bool is_far_over = is_far_over_limit(server_);
  const bool is_due =
      (is_far_over && !was_far_over_limit_) || server_.holds.has(Hold::kEvictionBehind);
  was_far_over_limit_ = is_far_over;
  return is_due && evict_in_background(server_, loop_, kSliceUs);
}

void BackgroundWork::sample_rates(int64_t now_ms) {
  Samples& samples = server_.samples;
  if (now_ms - samples.last_ms < Samples::kPeriodMs) return;
  const int64_t period_ms = now_ms - std::exchange(samples.last_ms, now_ms);
  samples.commands.sample(now_ms, server_.commands_run());
  samples.input_bytes.sample(now_ms, server_.sum(&LoopCounters::net_input_bytes));
  samples.output_bytes.sample(now_ms, server_.sum(&LoopCounters::net_output_bytes));
  const uint64_t used = server_.budget.used(), limit = server_.options.current().maxmemory;
  samples.note_memory(used);
  samples.note_exceeded(limit > 0 && used > limit, period_ms);
  limit_client_memory(server_);
}

}  // namespace cobnut
