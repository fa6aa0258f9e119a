#include "http/health.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

constexpr int64_t kStall = LoopWatchdog::kStallMs;

TEST_CASE("health: a loop that stands still for a minute is not live, until it turns") {
  std::vector<LoopCounters> loops(2);
  const Lifecycle lifecycle;
  LoopWatchdog watch;
  watch.look(loops, lifecycle, 1);
  loops[0].turns.add();
  watch.look(loops, lifecycle, kStall);
  CHECK(answer_live(watch).status == HttpStatus::kOk);
  watch.look(loops, lifecycle, kStall + 1);
  CHECK(answer_live(watch).status == HttpStatus::kUnavailable);
  CHECK(answer_live(watch).body == "{\"status\":\"stalled\",\"loop\":1}\n");
  loops[1].turns.add();
  watch.look(loops, lifecycle, kStall + 2);
  CHECK(answer_live(watch).status == HttpStatus::kOk);
}

TEST_CASE("health: the time of loading and of SAVE does not count") {
  const std::vector<LoopCounters> loops(1);
  Lifecycle lifecycle;
  LoopWatchdog watch;
  lifecycle.set_phase(Phase::kLoading);
  watch.look(loops, lifecycle, 0);
  watch.look(loops, lifecycle, 2 * kStall);
  CHECK(!watch.stalled_loop());
  lifecycle.set_phase(Phase::kServing);
  {
    const Lifecycle::LongStep step(lifecycle);
    watch.look(loops, lifecycle, 4 * kStall);
  }
  watch.look(loops, lifecycle, 5 * kStall - 1);
  CHECK(!watch.stalled_loop());
  watch.look(loops, lifecycle, 5 * kStall);
  CHECK(watch.stalled_loop());
}

}  // namespace
}  // namespace cobnut::http
