// What one loop does between commands. With n loops, it runs the ShardTasks of every n-th shard.
// It also evicts what commands had no time for, and frees what its clients have left behind.
//
// Owner: the loop's thread, while it holds no shard.
#pragma once

#include <vector>

#include "executor/background/defrag_pace.h"
#include "executor/background/gap_guard.h"
#include "executor/background/shard_task.h"

namespace cobnut {

class BackgroundWork {
 public:
  BackgroundWork(Server& server, size_t index, LoopPort& loop);

  void add(ShardTask task) { tasks_.push_back(std::move(task)); }  // of a higher layer

  // For the loop's timer. A shard that is busy has its turn the next time. `now_ms` is monotonic.
  NextSlice on_timer(int64_t now_ms);
  // After the commands of a turn. True: the timer is overdue.
  bool relieve_memory();
  GapGuard gaps;

 private:
  NextSlice run_tasks();
  void sample_rates(int64_t now_ms);

  Server& server_;
  const size_t index_;
  LoopPort& loop_;
  DefragPace defrag_;
  std::vector<ShardTask> tasks_;
  bool was_far_over_limit_ = false;
};

}  // namespace cobnut
