// Runs the tasks of one loop round-robin. Together they get one time slice in each turn of the
// loop, so its other clients wait no longer for a hundred tasks than for one.
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <deque>

#include "metrics/counters.h"
#include "shard/mailbox.h"

namespace cobnut {

class TaskScheduler final : private Runnable {
 public:
  // Length of the time slice. It also limits how long one step of a task locks its shards.
  static constexpr int64_t kSliceUs = 250;

  class Work {
   public:
    virtual ~Work() = default;
    // Works until this monotonic time. It calls add() again if it wants more time, and may delete
    // itself.
    virtual void work_until(int64_t deadline_us) = 0;
  };

  TaskScheduler(Mailbox& mailbox, const LoopCounters& counters)
      : mailbox_(mailbox), counters_(counters) {}

  void add(Work& work);

 private:
  void run(Mailbox& me) override;

  Mailbox& mailbox_;
  const LoopCounters& counters_;
  std::deque<Work*> ready_;  // tasks that are ready to run, at most one for each client
  bool is_scheduled_ = false;
  uint64_t turn_ = 0;
  int64_t left_us_ = 0;  // time that remains of the current turn's slice
};

}  // namespace cobnut
