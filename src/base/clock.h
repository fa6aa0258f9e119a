// Time. The process has one rule for it:
//
//   Unix time = monotonic clock + offset.
//
// All threads share the offset. It changes only when somebody sets the system's clock, forward or
// back. The main thread looks for that ten times a second (follow_wall_clock). So every loop and
// every shard follows a step within 200 ms, and from then on deadlines and ids are Unix times of
// the new clock. Between two steps time never runs backwards: each shard keeps the latest monotonic
// time that it has seen, and the next loop that locks it goes on from there (shard/shard.h).
//
// Commands never read a clock. They use the time of their batch (Keys::now_ms), which stands still
// while they run, and which tests can set. Durations (time-outs, idle times, pauses) are measured
// by the monotonic clock. A time that is written down is Unix time. It may be earlier than one that
// was written before.
#pragma once

#include <cstdint>

namespace cobnut {

// One point in time, on both clocks.
struct Timestamp {
  int64_t clock_ms;  // monotonic
  int64_t unix_ms;
};

// The time at which the monotonic clock showed `clock_ms`. Any thread. A command, batch or
// transaction asks once, after it has locked its shards: then a shard never sees an older offset
// after a newer one.
Timestamp timestamp_at(int64_t clock_ms);

// Looks whether the system's clock was set, by a millisecond or more. Returns by how many
// milliseconds, forward or back; 0: it was not. One thread.
int64_t follow_wall_clock();

// Readings of the system's clocks, for time stamps that nothing depends on, and for durations.
int64_t wall_clock_ms();  // Unix time
int64_t wall_clock_us();  // Unix time
int64_t monotonic_clock_ms();
int64_t monotonic_clock_us();
int64_t thread_cpu_us();  // what the calling thread has used. It is a system call

// The monotonic clock as of the kernel's last tick, 1 to 10 ms ago: a few loads, which nothing
// waits for.
int64_t coarse_clock_ns();
int64_t coarse_clock_step_ns();  // between two ticks

}  // namespace cobnut
