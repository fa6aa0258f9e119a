// The background work of one loop, done between commands. With n loops, each runs the ShardCron
// tasks of every n-th shard. It also evicts the keys that commands had no time to evict, and frees
// the buffers that its clients have discarded.
//
// A tick locks only the shards that may have work (shard_schedule.h).
//
// Owner: the loop's thread, while it holds no shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <vector>

#include "executor/background/defrag_pace.h"
#include "executor/background/rss_guard.h"
#include "executor/background/shard_cron.h"
#include "executor/background/shard_schedule.h"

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
  // Evicts after the commands of a turn, if memory has just risen far above its limit or writers
  // wait for it. Returns true if more remains to be evicted, so the timer should fire soon.
  bool relieve_memory();
  RssGuard rss_guard;
  ShardSchedule schedule;

 private:
  void choose_shards(int64_t now_ms);
  NextSlice visit_chosen();
  NextSlice visit(ScheduledShard& scheduled, int64_t slice_us);
  NextSlice run_tasks(ScheduledShard& scheduled, Effects* effects, int64_t slice_us);
  void note_busy(ScheduledShard& scheduled);
  void tend_in_queues();
  void defragment();
  int64_t next_tick_ms(NextSlice next, int64_t now_ms) const;
  void sample_rates(int64_t now_ms);

  Server& server_;
  const size_t index_;
  Mailbox& loop_;
  DefragPace defrag_;
  std::vector<ShardCron> tasks_;
  // The shards that are being defragmented. Those at the front get the available time first.
  std::list<ScheduledShard*> defragmenting_;
  // Shards that have been busy for long and have no upkeep job queued.
  std::vector<ScheduledShard*> starved_;
  // Shards in whose queue an upkeep job of this loop may be waiting.
  std::vector<ScheduledShard*> queued_;
  int64_t chosen_ms_ = 0;       // monotonic time at which shards were last chosen
  int64_t overdue_shards_ = 0;  // number of shards with overdue work in the last tick
  bool is_timer_fast_ = false;
  bool was_far_over_limit_ = false;
};

}  // namespace cobnut
