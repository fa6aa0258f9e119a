// Decides from the load of the loops whether clients are gathered on the first one (README.md).
#pragma once

#include <cstdint>

namespace cobnut {

// What the loops have done in one period. A share of 1 is the whole time of one core.
struct LoopLoad {
  bool has_backed_writes = false;  // Some replies have waited for backups.
  double reads_per_s = 0;          // from the sockets of clients
  double cpu_of_all = 0;
  double cpu_of_first = 0;
  double long_work = 0;  // the share of turns that took a millisecond or longer, of all loops
};

class GatheringRule {
 public:
  // Below this rate, gathering would save only a few per cent of a core.
  static constexpr double kReadsPerSecondMin = 2000;
  // One loop needs less than the sum of all. So it can carry a load that they carry with this.
  static constexpr double kCpuOfAllMax = 1.0;
  static constexpr double kCpuOfFirstMax = 0.9;
  // Slow commands delay only the clients of their own loop, so these should be few.
  static constexpr double kLongWorkMax = 0.25;
  // Clients stay spread for so long after an overload, and stay gathered through such a lull.
  static constexpr int64_t kPatienceMs = 10'000;

  // Call it after each period. Returns whether clients are to be gathered.
  bool judge(const LoopLoad& load, int64_t now_ms) {
    const bool gathers = now_ms < gathers_until_ms_;
    const bool is_heavy =
        load.long_work > kLongWorkMax ||
        (gathers ? load.cpu_of_first > kCpuOfFirstMax : load.cpu_of_all > kCpuOfAllMax);
    if (is_heavy) {
      gathers_until_ms_ = 0;
      if (gathers) spreads_until_ms_ = now_ms + kPatienceMs;
    } else if (pays(load) && now_ms >= spreads_until_ms_) {
      gathers_until_ms_ = now_ms + kPatienceMs;
    }
    return now_ms < gathers_until_ms_;
  }

 private:
  static bool pays(const LoopLoad& load) {
    return load.has_backed_writes && load.reads_per_s >= kReadsPerSecondMin;
  }

  int64_t gathers_until_ms_ = 0;  // monotonic, as is the next
  int64_t spreads_until_ms_ = 0;
};

}  // namespace cobnut
