#include "base/ticks.h"

#include <doctest/doctest.h>

#include "base/clock.h"

namespace cobnut {

TEST_CASE("ticks tell nanoseconds") {
  const uint64_t scale = tick_scale();
  CHECK(scale == tick_scale());
  const int64_t clock_before = monotonic_clock_us();
  const uint64_t before = ticks();
  const int64_t spins_from = monotonic_clock_us();
  while (monotonic_clock_us() - spins_from < 2000) {
  }
  const uint64_t passed = ticks_to_ns(ticks() - before, scale);
  const int64_t clock_passed = monotonic_clock_us() - clock_before;
  // No more than an order of magnitude: the machine may put this thread aside anywhere.
  CHECK(passed > 1'000'000);
  CHECK(passed < static_cast<uint64_t>(clock_passed) * 2000);
  CHECK(ticks_to_ns(0, scale) == 0);
}

TEST_CASE("the coarse clock follows the other, a step behind") {
  const int64_t step_ns = coarse_clock_step_ns();
  CHECK(step_ns > 0);
  const int64_t begin_ns = coarse_clock_ns();
  const int64_t before_us = monotonic_clock_us();
  CHECK(begin_ns / 1000 <= before_us);
  while (monotonic_clock_us() - before_us <= 2 * step_ns / 1000 + 1) {
  }
  CHECK(coarse_clock_ns() > begin_ns);
}

}  // namespace cobnut
