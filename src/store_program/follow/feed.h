// The queue of events from a shared stream to the thread of one subscriber. The stream never waits
// for that thread: keys beyond the limits become a report of all keys (P7).
#pragma once

#include <sys/eventfd.h>

#include <atomic>
#include <memory>
#include <utility>

#include "base/descriptor.h"
#include "base/mutex.h"
#include "store_program/driver.h"
#include "store_program/follow/changes.h"

namespace cobnut::store_program {

struct LookupPlan;

class Feed {
 public:
  // The subscriber gets these in this order.
  struct Events {
    std::shared_ptr<const LookupPlan> plan;  // null: it has not changed
    bool is_accepted = false;
    Changes changes;
    bool has_pong = false;
    MaybeFailure end;
    bool has_stream_ended = false;  // `end` concerns all subscribers of the stream
  };

  // The subscriber must be accepted by `deadline_ms`.
  Feed(Settings settings, int64_t deadline_ms)
      : settings_(std::move(settings)), deadline_ms_(deadline_ms) {}

  const Settings& settings() const { return settings_; }
  int64_t deadline_ms() const { return deadline_ms_; }

  // ---- The subscriber's thread

  // It is readable while events wait; -1 if it could not be made.
  int wake_fd() const { return wake_fd_.get(); }
  Events take_events() {
    eventfd_t wakeups = 0;
    eventfd_read(wake_fd(), &wakeups);
    const MutexLock lock(mutex_);
    return std::exchange(events_, {});
  }
  void ping() { has_ping_ = true; }  // REQUIRES: the previous ping was answered
  void leave() { has_left_ = true; }

  // ---- The stream's thread

  bool take_ping() { return has_ping_.exchange(false); }
  bool has_left() const { return has_left_; }

  // The subscriber wakes for these at the next flush().
  void set_plan(std::shared_ptr<const LookupPlan> plan) {
    const MutexLock lock(mutex_);
    events_.plan = std::move(plan);
  }
  void accept() {
    const MutexLock lock(mutex_);
    events_.is_accepted = must_wake_ = true;
  }
  void report(const Changes& changes) {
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
  void pong() {
    const MutexLock lock(mutex_);
    events_.has_pong = must_wake_ = true;
  }
  void flush() {
    if (std::exchange(must_wake_, false)) eventfd_write(wake_fd(), 1);
  }

  void end(const Failure& cause, bool has_stream_ended) {
    const MutexLock lock(mutex_);
    if (events_.end) return;
    events_.end = cause;
    events_.has_stream_ended = has_stream_ended;
    eventfd_write(wake_fd(), 1);
  }

 private:
  const Settings settings_;
  const int64_t deadline_ms_;
  const Descriptor wake_fd_{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::atomic<bool> has_ping_ = false, has_left_ = false;
  bool must_wake_ = false;  // only the stream's thread uses it

  Mutex mutex_;
  Events events_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store_program
