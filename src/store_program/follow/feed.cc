#include "store_program/follow/feed.h"

#include <sys/eventfd.h>

#include <utility>

namespace cobnut::store_program {

Feed::Feed(Settings settings, int64_t deadline_ms)
    : settings_(std::move(settings)),
      deadline_ms_(deadline_ms),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

Feed::Events Feed::take_events() {
  eventfd_t wakeups = 0;
  eventfd_read(wake_fd(), &wakeups);
  const MutexLock lock(mutex_);
  return std::exchange(events_, {});
}

void Feed::set_plan(std::shared_ptr<const LookupPlan> plan) {
  const MutexLock lock(mutex_);
  events_.plan = std::move(plan);
}

void Feed::accept() {
  const MutexLock lock(mutex_);
  events_.is_accepted = must_wake_ = true;
}

void Feed::report(const Changes& changes) {
  constexpr BufferedLimits kLimits;
  must_wake_ = true;
  const MutexLock lock(mutex_);
  Changes& queued = events_.changes;
  if (queued.covers_all() || changes.covers_all() ||
      queued.count() + changes.count() > kLimits.keys_max ||
      queued.bytes() + changes.bytes() > kLimits.bytes_max) {
    return queued.cover_all();
  }
  for (size_t i = 0; i < changes.count(); i++) queued.add(changes.key(i), changes.path(i));
}

void Feed::pong() {
  const MutexLock lock(mutex_);
  events_.has_pong = must_wake_ = true;
}

void Feed::flush() {
  if (std::exchange(must_wake_, false)) eventfd_write(wake_fd(), 1);
}

void Feed::end(const Failure& cause, bool has_stream_ended) {
  const MutexLock lock(mutex_);
  if (events_.end) return;
  events_.end = cause;
  events_.has_stream_ended = has_stream_ended;
  eventfd_write(wake_fd(), 1);
}

}  // namespace cobnut::store_program
