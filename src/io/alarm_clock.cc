#include "io/alarm_clock.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include "base/assert.h"

namespace cobnut {

void AlarmClock::open(Loop& loop) {
  timer_ = Descriptor(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
  is_open_ = timer_.get() >= 0 && watch_.open(loop, timer_.get());
}

void AlarmClock::close() {
  is_open_ = false;
  watch_.close();
}

void AlarmClock::set(int64_t delay_us) {
  const itimerspec once = {.it_interval = {},
                           .it_value = {.tv_sec = 0, .tv_nsec = delay_us * 1000}};
  ASSERT_EQ(timerfd_settime(timer_.get(), 0, &once, nullptr), 0);
}

// The read fails if another thread has just set the alarm anew.
void AlarmClock::on_ring() {
  uint64_t rings = 0;
  [[maybe_unused]] const ssize_t bytes = read(timer_.get(), &rings, sizeof rings);
}

}  // namespace cobnut
