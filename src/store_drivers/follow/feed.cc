#include "store_drivers/follow/feed.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <utility>

namespace cobnut::store_program {

Feed::Feed(Settings settings, int64_t deadline_ms)
    : settings_(std::move(settings)),
      deadline_ms_(deadline_ms),
      bell_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

Feed::~Feed() {
  if (bell_ >= 0) close(bell_);
}

Feed::News Feed::take_news() {
  eventfd_t rings = 0;
  eventfd_read(bell_, &rings);
  const MutexLock lock(mutex_);
  return std::exchange(news_, {});
}

void Feed::accept() {
  const MutexLock lock(mutex_);
  news_.is_accepted = must_ring_ = true;
}

void Feed::report(const Changes& changes) {
  constexpr HeldLimits kLimits;
  must_ring_ = true;
  const MutexLock lock(mutex_);
  Changes& queued = news_.changes;
  if (queued.covers_all() || changes.covers_all() ||
      queued.count() + changes.count() > kLimits.keys_max ||
      queued.bytes() + changes.bytes() > kLimits.bytes_max) {
    return queued.cover_all();
  }
  for (size_t i = 0; i < changes.count(); i++) queued.add(changes.key(i));
}

void Feed::pong() {
  const MutexLock lock(mutex_);
  news_.has_pong = must_ring_ = true;
}

void Feed::flush() {
  if (std::exchange(must_ring_, false)) eventfd_write(bell_, 1);
}

void Feed::end(const Failure& cause, bool has_stream_ended) {
  const MutexLock lock(mutex_);
  if (news_.end) return;
  news_.end = cause;
  news_.has_stream_ended = has_stream_ended;
  eventfd_write(bell_, 1);
}

}  // namespace cobnut::store_program
