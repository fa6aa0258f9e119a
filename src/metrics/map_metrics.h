// The table of a map's metrics. The map's line in INFO, its series in /metrics and its data for the
// console are made from these rows. Any thread, no state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "metrics/map_stats.h"
#include "metrics/metric_table.h"

namespace cobnut {

struct MapMetric {
  const char* name;  // /metrics puts `cobnut_map_` before it, and `_total` after a counter
  MetricKind kind;
  std::optional<uint64_t> (*get)(const MapStats&);  // nothing: this map has no such metric
  const char* doc;
};

std::span<const MapMetric> map_metrics();  // in INFO's order

}  // namespace cobnut
