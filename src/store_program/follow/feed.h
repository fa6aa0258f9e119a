// The queue of events from a shared stream to the thread of one subscriber. The stream never waits
// for that thread: keys beyond the limits become a report of all keys (P7).
#pragma once

#include <atomic>
#include <memory>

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
  Feed(Settings settings, int64_t deadline_ms);

  const Settings& settings() const { return settings_; }
  int64_t deadline_ms() const { return deadline_ms_; }

  // ---- The subscriber's thread

  // It is readable while events wait; -1 if it could not be made.
  int wake_fd() const { return wake_fd_.get(); }
  Events take_events();
  void ping() { has_ping_ = true; }  // REQUIRES: the previous ping was answered
  void leave() { has_left_ = true; }

  // ---- The stream's thread

  bool take_ping() { return has_ping_.exchange(false); }
  bool has_left() const { return has_left_; }

  // The subscriber wakes for these at the next flush().
  void set_plan(std::shared_ptr<const LookupPlan> plan);
  void accept();
  void report(const Changes& changes);
  void pong();
  void flush();

  void end(const Failure& cause, bool has_stream_ended);

 private:
  const Settings settings_;
  const int64_t deadline_ms_;
  const Descriptor wake_fd_;
  std::atomic<bool> has_ping_ = false, has_left_ = false;
  bool must_wake_ = false;  // only the stream's thread uses it

  Mutex mutex_;
  Events events_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store_program
