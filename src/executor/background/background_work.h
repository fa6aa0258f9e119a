// What one loop does between commands. With n loops, it runs the ShardCrons of every n-th shard.
// It also evicts what commands had no time for, and frees what its clients have left behind.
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

  void add(ShardCron task) { tasks_.push_back(std::move(task)); }  // for higher layers

  // For the loop's timer. A shard that is busy has its turn the next time. `now_ms` is monotonic.
  // Returns the ms until the next tick is due. INT64_MAX: not before the schedule gets new work.
  int64_t on_timer(int64_t now_ms);
  // After the commands of a turn. True: the timer is overdue.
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
  std::list<ScheduledShard*> defragmenting_;  // the first ones get the time that there is
  std::vector<ScheduledShard*> starved_;      // busy for long, and still without a job
  std::vector<ScheduledShard*> queued_;       // a job of this loop may wait in their queue
  int64_t chosen_ms_ = 0;                     // monotonic: when it last chose shards
  int64_t overdue_shards_ = 0;                // in the last tick
  bool is_timer_fast_ = false;
  bool was_far_over_limit_ = false;
};

}  // namespace cobnut
