// The CPU time that all scans of all open pages share: 0.4 % of a core. Work runs up a debt, which
// time pays off. Some debt is allowed, so that a small scan ends at once. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut::http {

class ScanBudget {
 public:
  void charge(int64_t now_ms, int64_t cpu_us) {
    paid_us_ = std::max(paid_us_, now_ms * 1000) + cpu_us * kElapsedPerCpu;
  }
  int64_t background_due_ms() const { return paid_us_ / 1000 - kBackgroundDebtMs; }
  // Somebody waits for the key browser, so it comes first.
  bool admits_browser(int64_t now_ms) const { return paid_us_ / 1000 - kBrowserDebtMs <= now_ms; }

 private:
  static constexpr int64_t kElapsedPerCpu = 250;
  static constexpr int64_t kBackgroundDebtMs = 2000, kBrowserDebtMs = 4000;  // 8 and 16 ms of CPU

  int64_t paid_us_ = 0;  // when the debt will be paid off
};

}  // namespace cobnut::http
