// What one loop does between commands. With n loops, it runs the ShardTasks of every n-th shard.
// It also evicts what commands had no time for, and frees what its clients have left behind.
//
// A tick enters only the shards that may have work: their keys have changed, one of them may have
// expired, or a task has asked for another slice. It also enters some of the others in turn, so
// each shard gets a slice within a second. That finds the work which nothing announces.
//
// Owner: the loop's thread, while it holds no shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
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
  // What the loop knows of one of its shards from the last visit.
  struct Tended {
    Shard* shard;
    uint64_t changes = 0;           // of its keys, until then
    int64_t expiry_ms = INT64_MAX;  // Unix: no key expires before
    NextSlice next = NextSlice::kIdle;
    bool is_polled = false;     // it may get work although no key changes
    bool is_wanted = true;      // it is to be visited
    int64_t busy_since_ms = 0;  // monotonic; 0: the last visit has entered it
    // A job of tend_in_queue() shares this while it waits, so that there is only one.
    std::shared_ptr<int> queued = std::make_shared<int>();
  };

  void take_in_turn(int64_t passed_ms);
  size_t choose_shards(int64_t now_ms);
  NextSlice run_tasks(int64_t now_ms);
  void visit(Tended& tended, int64_t slice_us);
  void tend_in_queue(Tended& tended);
  void sample_rates(int64_t now_ms);

  Server& server_;
  const size_t index_;
  LoopPort& loop_;
  DefragPace defrag_;
  std::vector<ShardTask> tasks_;
  std::vector<Tended> shards_;
  size_t next_visit_ = 0;    // of shards_: where a tick begins
  size_t next_in_turn_ = 0;  // of shards_
  int64_t looked_ms_ = 0;    // monotonic: when it last looked for changes
  bool was_overdue_ = false;
  bool was_far_over_limit_ = false;
};

}  // namespace cobnut
