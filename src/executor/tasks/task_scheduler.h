// Runs the tasks of one loop in turn. Together they get one slice in each turn of the loop, so
// its other clients wait no longer for a hundred tasks than for one. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <deque>

#include "metrics/counters.h"
#include "shard/mailbox.h"

namespace cobnut {

class TaskScheduler final : private Runnable {
 public:
  static constexpr int64_t kSliceUs = 250;  // also how long a step of a task locks its shards

  class Work {
   public:
    virtual ~Work() = default;
    // Until this monotonic time. It calls add() again if it wants more, and may delete itself.
    virtual void work_until(int64_t deadline_us) = 0;
  };

  TaskScheduler(Mailbox& mailbox, const LoopCounters& counters)
      : mailbox_(mailbox), counters_(counters) {}

  void add(Work& work);

 private:
  void run(Mailbox& me) override;

  Mailbox& mailbox_;
  const LoopCounters& counters_;
  std::deque<Work*> ready_;  // at most one for each client
  bool is_scheduled_ = false;
  uint64_t turn_ = 0;
  int64_t left_us_ = 0;  // in turn_
};

}  // namespace cobnut
