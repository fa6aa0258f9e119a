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
#include "server_state/compression.h"
#include "server_state/memory_curves.h"

namespace cobnut {
namespace {

constexpr int64_t kSliceUs = 500;
// The visits of all overdue shards share this time, so that each shard soon gets its next one.
constexpr int64_t kRoundUs = 8 * kSliceUs, kVisitUsMin = 100;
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
  visits_left_ = schedule.chosen();
  has_chosen_ = has_visits_left();
  if (has_chosen_) visit_chosen();
  defragment();
  defrag_.end(!defragmenting_.empty());
  has_more_to_free_ = free_discarded();
  const bool writers_wait = server_.pauses.has(PauseReason::kEvictionBehind);
  has_more_to_free_ |=
      evict_in_background(server_, loop_, writers_wait ? kSliceForWritersUs : kSliceUs);
  has_more_to_free_ |= evict_maps_in_background(server_, loop_, kSliceUs);
  report_latency(begin, now_ms);
  if (index_ == 0) sample_rates(now_ms);
  return plan_next_tick(now_ms);
}

int64_t BackgroundWork::continue_visits(int64_t now_ms) {
  const uint64_t begin = ticks();
  visit_chosen();
  report_latency(begin, now_ms);
  return plan_next_tick(now_ms);
}

void BackgroundWork::report_latency(uint64_t begin_ticks, int64_t now_ms) {
  const auto took_ms =
      static_cast<int64_t>(ticks_to_ns(ticks() - begin_ticks, tick_scale()) / 1'000'000);
  const int64_t threshold_ms = server_.options.current().latency_monitor_threshold;
  if (threshold_ms > 0 && took_ms >= threshold_ms)
    server_.latency.add("expire-cycle", timestamp_at(now_ms), took_ms);
}

int64_t BackgroundWork::plan_next_tick(int64_t now_ms) {
  NextSlice next = later_if(schedule.has_new_work());
  // Tick soon, because shards that are in use and have keys with a TTL may get a short TTL next.
  if (schedule.chosen() > 0 || (has_chosen_ && schedule.due_ms() != INT64_MAX))
    next = NextSlice::kSoon;
  if (has_visits_left() || overdue_shards_ > 0 || has_more_to_free_) next = NextSlice::kOverdue;
  int64_t wait_ms = period_ms_of(next);
  if (schedule.due_ms() != INT64_MAX) {
    const int64_t left_ms = schedule.due_ms() - timestamp_at(now_ms).unix_ms;
    wait_ms = std::min(wait_ms, std::max(left_ms, period_ms_of(NextSlice::kSoon)));
  }
  if (!defragmenting_.empty()) wait_ms = std::min(wait_ms, defrag_.pause_ms());
  is_timer_fast_ = wait_ms < period_ms_of(NextSlice::kSoon);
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

void BackgroundWork::visit_chosen() {
  const int64_t end_us = pace_.begin_slice(monotonic_clock_us(), server_.budget.used());
  while (visit_first(end_us) && --visits_left_ > 0 && monotonic_clock_us() < end_us) continue;
  tend_in_queues();
  if (has_visits_left()) {
    pace_.pause(monotonic_clock_us());
  } else if (overdue_shards_ == 0) {
    pace_ = {};
  }
}

// Returns false if the visit goes on in the next slice.
bool BackgroundWork::visit_first(int64_t end_us) {
  ScheduledShard& scheduled = schedule.first_chosen();
  const uint64_t changes = scheduled.shard->keyspace.upkeep().changes();
  std::optional<NextSlice> next = NextSlice::kSoon;
  const auto run = [&](Effects* effects) { next = run_tasks(scheduled, effects, end_us); };
  if (!try_with_shards(server_, {&scheduled.shard, 1}, run, between_commands(loop_)))
    note_busy(scheduled);
  if (!next) return false;
  schedule.pop_chosen();
  visited_us_ = 0;
  overdue_shards_ -= std::exchange(scheduled.is_overdue, next == NextSlice::kOverdue);
  overdue_shards_ += scheduled.is_overdue;
  if (next <= NextSlice::kSoon) {
    schedule.push_chosen(scheduled);
  } else if (next == NextSlice::kLater || scheduled.shard->keyspace.upkeep().changes() != changes) {
    // Earlier tasks must see what a later task has changed.
    scheduled.work_flag.raise(WorkFlag::kRoutine);
  }
  return true;
}

// Returns nothing if the slice ends before the upkeep has had its time. The ShardCron tasks run
// once, at the end of the visit, because some of them pace themselves.
std::optional<NextSlice> BackgroundWork::run_tasks(ScheduledShard& scheduled, Effects* effects,
                                                   int64_t end_us) {
  Shard& shard = *scheduled.shard;
  scheduled.busy_since_ms = 0;
  const int64_t visit_us =
      std::clamp(kRoundUs / std::max<int64_t>(overdue_shards_, 1), kVisitUsMin, kSliceUs);
  const int64_t begin_us = monotonic_clock_us();
  const ShardSlice slice{server_, shard, effects, begin_us + visit_us - visited_us_};
  NextSlice next =
      overdue_if(shard.keyspace.upkeep().run(std::min(slice.deadline_us, end_us) - begin_us));
  if (next == NextSlice::kOverdue) {
    visited_us_ += monotonic_clock_us() - begin_us;
    if (visited_us_ < visit_us) return std::nullopt;
  }
  if (!scheduled.only_expires) {
    const bool is_freeing = next == NextSlice::kOverdue;  // Moving entries would be in vain.
    for (const ShardCron& task : tasks_) next = std::min(next, task(slice));
    if (!is_freeing && defrag_.run(shard.keyspace) &&
        !std::exchange(scheduled.is_defragmenting, true))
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
  stalled_clients_.tick(server_, now_ms);
  server_.curves.tick(now_ms);
}

}  // namespace cobnut
