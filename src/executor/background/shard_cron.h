// A ShardCron is a background task that the loops run for each shard between commands, such as a
// scan of all keys. It works for one time slice, and its result says when it wants the next one.
// BackgroundWork keeps the list of tasks. An idle task runs again only after another thread has
// locked the shard. So a task that depends on state outside of the shard must return kLater, or
// work_watch.h must watch that state.
#pragma once

#include <cstdint>
#include <functional>

#include "server_state/server.h"

namespace cobnut {

// The argument of a ShardCron. The loop holds this shard (locks/shard_guard.h), and no other.
struct ShardSlice {
  Server& server;
  Shard& shard;
  Effects* effects;  // nullptr if changes are not being recorded
  // Monotonic time at which the slice ends. All tasks of a shard share this deadline, except those
  // that pace themselves.
  int64_t deadline_us;
};

// How soon a task wants its next slice. Each value is a period of the loop's timer in ms. With 500
// us slices, overdue work gets a quarter of a core.
enum class NextSlice : uint8_t {
  kOverdue = 2,
  // Used when keys will expire. A key is removed at most this long, plus one tick of the expiry
  // wheel, after its deadline.
  kSoon = 25,
  kLater = 100,
  kIdle = UINT8_MAX,  // the task needs no timer
};
constexpr NextSlice overdue_if(bool is_more_due) {
  return is_more_due ? NextSlice::kOverdue : NextSlice::kIdle;
}
constexpr NextSlice later_if(bool waits) { return waits ? NextSlice::kLater : NextSlice::kIdle; }
constexpr int64_t period_ms_of(NextSlice next) {
  return next == NextSlice::kIdle ? INT64_MAX : static_cast<int64_t>(next);
}

using ShardCron = std::function<NextSlice(const ShardSlice& slice)>;

}  // namespace cobnut
