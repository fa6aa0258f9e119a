#include "base/yield.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

struct SimulatedThread {
  // Returns how many of these steps are followed by a yield.
  int64_t run(int steps, int64_t step_us, int64_t yield_us) {
    int64_t yields = 0;
    for (int i = 0; i < steps; i++) {
      now_us += step_us;
      if (!budget.is_due_after_step(now_us)) continue;
      now_us += yield_us;
      budget.end_yield(now_us);
      yields++;
    }
    return yields;
  }

  YieldBudget budget;
  int64_t now_us = 0;
};

TEST_CASE("yield: beside a loop with time to spare, each step yields unless it is very short") {
  CHECK(SimulatedThread().run(1000, 100, 90) == 1000);
  CHECK(SimulatedThread().run(1000, YieldBudget::kWorkUsMin / 10, 1) == 100);
}

TEST_CASE("yield: the work keeps half of the time, and more beside a thread that is always busy") {
  const auto lost_us_of_second = [](int64_t yield_us) {
    SimulatedThread thread;
    thread.run(10'000, 100, yield_us);  // uses the credit up
    return thread.run(10'000, 100, yield_us) * yield_us;
  };
  CHECK(lost_us_of_second(200) == 1'000'000);
  CHECK(lost_us_of_second(4000) < 200'000);
}

TEST_CASE("yield: one stall of the machine changes nothing") {
  SimulatedThread thread;
  thread.run(1, 100, 60'000'000);
  CHECK(thread.run(1000, 100, 10) == 1000);
}

}  // namespace
}  // namespace cobnut
