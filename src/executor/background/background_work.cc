#include "executor/background/background_work.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "base/ticks.h"
#include "executor/admission/client_memory.h"
#include "executor/eviction/background_eviction.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/upkeep.h"
#include "memory/discarded.h"

namespace cobnut {
namespace {

constexpr int64_t kSliceUs = 500;
// The shards of a loop share this time in a tick. Those that it does not reach come first in the
// next one.
constexpr int64_t kTickUs = 8 * kSliceUs, kSliceUsMin = 100;
constexpr int64_t kSliceForWritersUs = 1500;  // eviction time while clients wait for memory

NextSlice reassign_maps(const ShardSlice& slice) {
  return overdue_if(slice.shard.reassigner.run(slice.deadline_us));
}

NextSlice repack(const ShardSlice& slice) {
  if (slice.server.compression.repack_slice(slice.shard)) return NextSlice::kOverdue;
  return later_if(slice.shard.repacker.waits_for_room());
}

NextSlice repack_hashes(const ShardSlice& slice) {
  return later_if(slice.shard.hash_repacker.run(slice.deadline_us));
}

NextSlice tidy_tables(const ShardSlice& slice) {
  slice.server.tracking.tick(slice.shard.lock.id());
  slice.shard.fetches.sweep(slice.shard.keyspace.clock_ms());
  slice.shard.origins.sweep(slice.shard.keyspace, slice.shard.outbox);
  return later_if(!slice.shard.fetches.empty() || slice.shard.origins.bytes() > 0);
}

NextSlice poll_clients(const ShardSlice& slice) {
  poll_waiting(slice.server, slice.shard);
  return slice.shard.waits.any_polled() ? NextSlice::kSoon : NextSlice::kIdle;
}

// A slice of expiry and eviction, which the holder of a busy shard runs.
void tend_busy_shard(Server& server, Shard& shard) {
  if (server.lifecycle.phase() != Phase::kServing) return;
  shard.keyspace.upkeep().remove_expired_keys(kSliceUs);
  evict_from_held(server, shard, kSliceUs);
  poll_waiting(server, shard);
}

// Frees a slice of the buffers that this loop's clients have discarded. True: more is left.
bool free_discarded() {
  if (discarded_blocks().empty()) return false;
  const int64_t deadline_us = monotonic_clock_us() + kSliceUs;
  while (discarded_blocks().step()) {
    if (monotonic_clock_us() >= deadline_us) return true;
  }
  return false;
}

}  // namespace

BackgroundWork::BackgroundWork(Server& server, size_t index, Mailbox& loop)
    : rss_guard(server, loop),
      schedule(server.sums.versions()),
      server_(server),
      index_(index),
      loop_(loop),
      defrag_(server.counters[index]),
      tasks_{reassign_maps, repack, repack_hashes, tidy_tables, poll_clients} {}

int64_t BackgroundWork::on_timer(int64_t now_ms) {
  const uint64_t begin = ticks();
  choose_shards(now_ms);
  defrag_.begin(server_.options.current(), server_.shards.size(), is_nearly_full(server_));
  const NextSlice next = visit_chosen();
  tend_in_queues();
  defragment();
  defrag_.end(!defragmenting_.empty());
  bool is_overdue = free_discarded();
  const bool writers_wait = server_.pauses.has(PauseReason::kEvictionBehind);
  is_overdue |= evict_in_background(server_, loop_, writers_wait ? kSliceForWritersUs : kSliceUs);
  is_overdue |= evict_maps_in_background(server_, loop_, kSliceUs);
  const auto took_ms = static_cast<int64_t>(ticks_to_ns(ticks() - begin, tick_scale()) / 1'000'000);
  const int64_t threshold_ms = server_.options.current().latency_monitor_threshold;
  if (threshold_ms > 0 && took_ms >= threshold_ms)
    server_.latency.add("expire-cycle", timestamp_at(now_ms), took_ms);
  if (index_ == 0) sample_rates(now_ms);
  const int64_t wait_ms = next_tick_ms(is_overdue ? NextSlice::kOverdue : next, now_ms);
  is_timer_fast_ = wait_ms < period_ms_of(NextSlice::kSoon);
  return wait_ms;
}

int64_t BackgroundWork::next_tick_ms(NextSlice next, int64_t now_ms) const {
  int64_t wait_ms = period_ms_of(std::min(next, later_if(schedule.has_new_work())));
  if (schedule.due_ms() != INT64_MAX) {
    const int64_t left_ms = schedule.due_ms() - timestamp_at(now_ms).unix_ms;
    wait_ms = std::min(wait_ms, std::max(left_ms, period_ms_of(NextSlice::kSoon)));
  }
  if (!defragmenting_.empty()) wait_ms = std::min(wait_ms, defrag_.pause_ms());
  return std::max(wait_ms, period_ms_of(NextSlice::kOverdue));
}

// While the timer runs fast, shards are still chosen only at the normal rate.
void BackgroundWork::choose_shards(int64_t now_ms) {
  if (schedule.empty()) {  // the loops did not exist yet when this object was made
    for (size_t i = index_; i < server_.shards.size(); i += server_.loops.size())
      schedule.add(server_.shards[i]);
  }
  if (is_timer_fast_ && now_ms - chosen_ms_ < period_ms_of(NextSlice::kSoon)) return;
  chosen_ms_ = now_ms;
  schedule.choose(now_ms);
}

NextSlice BackgroundWork::visit_chosen() {
  if (schedule.chosen() == 0) return NextSlice::kIdle;
  const int64_t overdue = std::max<int64_t>(std::exchange(overdue_shards_, 0), 1);
  const int64_t slice_us = std::clamp(kTickUs / overdue, kSliceUsMin, kSliceUs);
  const int64_t end_us = monotonic_clock_us() + kTickUs;
  for (size_t left = schedule.chosen(); left > 0; left--) {
    ScheduledShard& scheduled = schedule.take_chosen();
    const uint64_t changes = scheduled.shard->keyspace.upkeep().changes();
    const NextSlice next = visit(scheduled, slice_us);
    overdue_shards_ += next == NextSlice::kOverdue;
    if (next <= NextSlice::kSoon) {
      schedule.push_chosen(scheduled);
    } else if (next == NextSlice::kLater ||
               scheduled.shard->keyspace.upkeep().changes() != changes) {
      scheduled.work_flag.raise(
          WorkFlag::kRoutine);  // earlier tasks must see what a later task has changed
    }
    if (left > 1 && monotonic_clock_us() >= end_us) return NextSlice::kOverdue;
  }
  if (overdue_shards_ > 0) return NextSlice::kOverdue;
  // Tick soon, because shards that are in use and have keys with a TTL may get a short TTL next.
  return schedule.chosen() > 0 || schedule.due_ms() != INT64_MAX ? NextSlice::kSoon
                                                                 : NextSlice::kIdle;
}

NextSlice BackgroundWork::visit(ScheduledShard& scheduled, int64_t slice_us) {
  NextSlice next = NextSlice::kSoon;
  const auto run = [&](Effects* effects) { next = run_tasks(scheduled, effects, slice_us); };
  if (!try_with_shards(server_, {&scheduled.shard, 1}, run, between_commands(loop_)))
    note_busy(scheduled);
  return next;
}

NextSlice BackgroundWork::run_tasks(ScheduledShard& scheduled, Effects* effects, int64_t slice_us) {
  Shard& shard = *scheduled.shard;
  scheduled.busy_since_ms = 0;
  const ShardSlice slice{server_, shard, effects, monotonic_clock_us() + slice_us};
  NextSlice next = overdue_if(shard.keyspace.upkeep().run(slice_us));
  if (!scheduled.only_expires) {
    for (const ShardCron& task : tasks_) next = std::min(next, task(slice));
    if (defrag_.run(shard.keyspace) && !std::exchange(scheduled.is_defragmenting, true))
      defragmenting_.push_back(&scheduled);
  }
  schedule.end_visit(scheduled);
  return next;
}

void BackgroundWork::defragment() {
  for (auto at = defragmenting_.begin(); at != defragmenting_.end() && defrag_.has_time();) {
    ScheduledShard& scheduled = **at;
    const auto run = [&] { scheduled.is_defragmenting = defrag_.run(scheduled.shard->keyspace); };
    try_with_shards(server_, {&scheduled.shard, 1}, run, between_commands(loop_));
    at = scheduled.is_defragmenting ? std::next(at) : defragmenting_.erase(at);
  }
}

void BackgroundWork::note_busy(ScheduledShard& scheduled) {
  constexpr int64_t kBusyMs = 100;
  const int64_t now_ms = monotonic_clock_ms();
  if (scheduled.busy_since_ms == 0) scheduled.busy_since_ms = now_ms;
  if (now_ms - scheduled.busy_since_ms >= kBusyMs && scheduled.queued.expired())
    starved_.push_back(&scheduled);
}

// A shard whose queue never ends is never free. Its keys must expire and be evicted all the same.
//
// A job may read all shards to find the fullest, so only a few wait at a time. With a job in each
// shard, a command over all shards would take so long to unlock them that each gets the next job.
void BackgroundWork::tend_in_queues() {
  constexpr size_t kJobsOfAllLoops = 64;
  std::erase_if(queued_,
                [](const ScheduledShard* scheduled) { return scheduled->queued.expired(); });
  while (!starved_.empty() && queued_.size() * server_.loops.size() < kJobsOfAllLoops) {
    std::swap(starved_[fast_random() % starved_.size()], starved_.back());
    ScheduledShard& scheduled = *queued_.emplace_back(starved_.back());
    starved_.pop_back();
    const auto witness = std::make_shared<int>();
    scheduled.queued = witness;
    const auto tend = [&server = server_, shard = scheduled.shard, witness] {
      tend_busy_shard(server, *shard);
    };
    post_with_shard(server_, scheduled.shard->lock.id(), tend, between_commands(loop_));
  }
  starved_.clear();
}

// One command may use far more than is left of maxmemory. The keys evicted for it are removed
// before the next command, so that clients are notified in this order. While clients wait for
// memory, each turn evicts.
bool BackgroundWork::relieve_memory() {
  const bool is_far_over = is_far_over_limit(server_);
  const bool is_due =
      (is_far_over && !was_far_over_limit_) || server_.pauses.has(PauseReason::kEvictionBehind);
  was_far_over_limit_ = is_far_over;
  const bool maps_need_more = server_.pauses.has(PauseReason::kMapBehind) &&
                              evict_maps_in_background(server_, loop_, kSliceUs);
  return (is_due && evict_in_background(server_, loop_, kSliceUs)) || maps_need_more;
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
  server_.curves.tick(now_ms);
}

}  // namespace cobnut
