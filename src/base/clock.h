// Time. A thread reads Unix time from the system's clock after it has locked its shards
// (timestamp_now). So the time of a command lies between the sending of its request and the arrival
// of its reply. Unix time runs backwards for a key only when somebody sets the system's clock back.
// Monotonic time never does: each shard keeps the latest that it has seen, and the next loop that
// locks it goes on from there (shard/shard.h).
//
// Timers estimate Unix time as the monotonic clock plus an offset (timestamp_at). The main thread
// corrects that offset ten times a second, so timers follow a step of the clock within 200 ms.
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

// Adds the system's Unix time to a recent reading of the monotonic clock. Any thread. A command,
// batch or transaction asks once, after it has locked its shards.
Timestamp timestamp_now(int64_t clock_ms);

// Estimates the time at which the monotonic clock showed `clock_ms`, and reads no clock. It may be
// a millisecond behind, so no reply may depend on it. Any thread.
Timestamp timestamp_at(int64_t clock_ms);

// Looks whether the system's clock was set, by a millisecond or more. Returns by how many
// milliseconds, forward or back; 0: it was not. One thread.
int64_t follow_wall_clock();

// Readings of the system's clocks, for work outside of commands, time stamps and durations.
int64_t wall_clock_ms();  // Unix time
int64_t wall_clock_us();  // Unix time
int64_t monotonic_clock_ms();
int64_t monotonic_clock_us();
int64_t boot_clock_ms();  // It is monotonic, and also advances while the machine is suspended.
int64_t thread_cpu_us();  // what the calling thread has used. It is a system call

// The monotonic clock as of the kernel's last tick, 1 to 10 ms ago: a few loads, which nothing
// waits for.
int64_t coarse_clock_ns();
int64_t coarse_clock_step_ns();  // between two ticks

}  // namespace cobnut
