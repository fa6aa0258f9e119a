// The background work of one loop, done between commands. With n loops, each runs the ShardCron
// tasks of every n-th shard. It also evicts the keys that commands had no time to evict, and frees
// the buffers that its clients have discarded.
//
// A tick chooses the shards that may have work (shard_schedule.h), and grants each of them one
// visit. The visits run in short slices (slice_pace.h), between which the loop serves its clients.
//
// Owner: the loop's thread, while it holds no shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "executor/admission/client_memory.h"
#include "executor/background/defrag_pace.h"
#include "executor/background/rss_guard.h"
#include "executor/background/shard_cron.h"
#include "executor/background/shard_schedule.h"
#include "executor/background/slice_pace.h"

namespace cobnut {

class BackgroundWork {
 public:
  BackgroundWork(Server& server, size_t index, Mailbox& loop);

  // Registers a task that a higher layer wants to run for each shard.
  void add(ShardCron task) { tasks_.push_back(std::move(task)); }

  // Runs one timer tick. A busy shard is retried in the next tick. `now_ms` is monotonic. Returns
  // the ms until the next tick is due, or INT64_MAX if none is needed until the schedule gets new
  // work.
  int64_t on_timer(int64_t now_ms);
  // While this is true, the loop does not sleep, and calls continue_visits() after each turn.
  bool has_visits_left() const { return visits_left_ > 0; }
  // Runs the next slice of the tick's visits. It returns what on_timer() returns.
  int64_t continue_visits(int64_t now_ms);
  // Evicts after the commands of a turn, if memory has just risen far above its limit or writers
  // wait for it. Returns true if more remains to be evicted, so the timer should fire soon.
  bool relieve_memory();
  RssGuard rss_guard;
  ShardSchedule schedule;

 private:
  void choose_shards(int64_t now_ms);
  void visit_chosen();
  bool visit_first(int64_t end_us);
  std::optional<NextSlice> run_tasks(ScheduledShard& scheduled, Effects* effects, int64_t end_us);
  void note_busy(ScheduledShard& scheduled);
  void tend_in_queues();
  void defragment();
  void report_latency(uint64_t begin_ticks, int64_t now_ms);
  int64_t plan_next_tick(int64_t now_ms);
  void sample_rates(int64_t now_ms);

  Server& server_;
  const size_t index_;
  Mailbox& loop_;
  DefragPace defrag_;
  SlicePace pace_;
  StalledClients stalled_clients_;  // only the first loop uses it
  std::vector<ShardCron> tasks_;
  // The shards that are being defragmented. Those at the front get the available time first.
  std::list<ScheduledShard*> defragmenting_;
  // Shards that have been busy for long and have no upkeep job queued.
  std::vector<ScheduledShard*> starved_;
  // Shards in whose queue an upkeep job of this loop may be waiting.
  std::vector<ScheduledShard*> queued_;
  int64_t chosen_ms_ = 0;          // monotonic time at which shards were last chosen
  int64_t overdue_shards_ = 0;     // number of shards whose last visit has left overdue work
  size_t visits_left_ = 0;         // number of chosen shards that this tick has yet to visit
  int64_t visited_us_ = 0;         // time that earlier slices have spent on the current visit
  bool has_chosen_ = false;        // whether this tick has had any shard to visit
  bool has_more_to_free_ = false;  // whether this tick has left buffers to free or keys to evict
  bool is_timer_fast_ = false;
  bool was_far_over_limit_ = false;
};

}  // namespace cobnut
