// A job that the loops do for each shard between commands, such as expiry or a walk over all keys.
// It works for a slice of time, and says when it wants the next one. BackgroundWork has the list.
// A task that has nothing to do gets its next slice after another thread has held the shard. If it
// depends on something outside of the shard, it answers kLater, or work_watch.h watches that.
#pragma once

#include <cstdint>
#include <functional>

#include "server_state/server.h"

namespace cobnut {

// The loop holds this shard (locks/shard_guard.h), and no other.
struct ShardSlice {
  Server& server;
  Shard& shard;
  Effects* effects;     // nullptr: nobody listens
  int64_t deadline_us;  // monotonic. The tasks of a shard share it, unless one has its own pace
};

// The periods of the loop's timer, in ms. With slices of 500 us, work that is overdue gets a
// quarter of a core.
enum class NextSlice : uint8_t {
  kOverdue = 2,
  kSoon = 25,  // some key expires: it goes at most this and a tick of the wheel too late
  kLater = 100,
  kIdle = UINT8_MAX,  // no timer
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
