#include "executor/tasks/task_scheduler.h"

#include <utility>

#include "base/clock.h"

namespace cobnut {

void TaskScheduler::add(Work& work) {
  ready_.push_back(&work);
  if (!std::exchange(is_scheduled_, true)) mailbox_.enqueue(this);
}

void TaskScheduler::run(Mailbox& me) {
  const uint64_t turn = counters_.turns.get();
  if (std::exchange(turn_, turn) != turn) left_us_ = kSliceUs;
  const int64_t deadline_us = monotonic_clock_us() + left_us_;
  while (!ready_.empty() && left_us_ > 0) {
    Work* const next = ready_.front();
    ready_.pop_front();
    next->work_until(deadline_us);
    left_us_ = deadline_us - monotonic_clock_us();
  }
  is_scheduled_ = !ready_.empty();
  // By a message, so that the loop looks at its sockets first.
  if (is_scheduled_) me.post_call([this, &me] { me.enqueue(this); });
}

}  // namespace cobnut
