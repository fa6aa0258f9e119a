// The text of /metrics, in version 0.0.4 of Prometheus's text format. It is made from the table of
// metrics, so a new row needs nothing here. Names and labels are those of redis_exporter 1.45,
// because dashboards ask for these.
//
// No label holds a key, a channel or the name of a client. The name of a map is configuration, as
// the address of a master is. Any thread, no state.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "metrics/command_log.h"
#include "metrics/command_stats.h"
#include "metrics/curve_stats.h"
#include "metrics/latency_monitor.h"
#include "metrics/metric_table.h"

namespace cobnut {

// How many durations were no longer than each limit.
struct DurationSteps {
  static constexpr std::array<uint64_t, 12> kCommandLimitsUs = {
      10, 25, 50, 100, 250, 500, 1000, 5000, 25'000, 100'000, 250'000, 1'000'000};

  explicit DurationSteps(const DurationCounts& counts,
                         std::span<const uint64_t> its_limits_us = kCommandLimitsUs);

  std::span<const uint64_t> limits_us;
  std::vector<uint64_t> within;
  uint64_t total = 0;
};

// What redis_exporter reads by other commands than INFO, and our histograms.
struct ScrapeStats {
  std::string cluster_info;  // the text of CLUSTER INFO; empty: this is no cluster
  std::map<std::string, uint64_t> copies_behind;  // bytes, by the id of the node
  std::vector<CurveStats> curves;
  uint64_t slow_commands = 0;
  std::optional<LoggedCommand> last_slow_command;
  std::map<std::string, LatencyEvent, std::less<>> latency_events;
  std::map<std::string, DurationSteps> durations;  // by the name of the command
};

std::string prometheus_text(const ServerStats& stats, const ScrapeStats& more);

struct PrometheusFamily {
  std::string name, type, help;
};
// For the manual. It includes every metric that has no row in a table.
std::vector<PrometheusFamily> prometheus_families();

std::span<const Metric> cluster_info_metrics();  // the fields of CLUSTER INFO, without `get`

}  // namespace cobnut
