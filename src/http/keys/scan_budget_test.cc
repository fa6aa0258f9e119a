#include "http/keys/scan_budget.h"

#include <doctest/doctest.h>

namespace cobnut::http {
namespace {

TEST_CASE("scan budget: scans share 0.4 % of a core, and leave room for the browser") {
  ScanBudget budget;
  int64_t cpu_ms = 0;
  for (int64_t now_ms = 1'000'000; now_ms < 1'100'000; now_ms += 50) {
    for (; budget.background_due_ms() <= now_ms; cpu_ms++) budget.charge(now_ms, 1000);
    if (now_ms % 1000 != 0) continue;
    REQUIRE(budget.admits_browser(now_ms));
    budget.charge(now_ms, 2000);
    cpu_ms += 2;
  }
  CHECK_GE(cpu_ms, 400);
  CHECK_LE(cpu_ms, 410);
  budget.charge(1'100'000, 20'000);
  CHECK(!budget.admits_browser(1'100'000));
}

}  // namespace
}  // namespace cobnut::http
