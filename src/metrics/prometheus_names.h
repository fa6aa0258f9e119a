// What a field of INFO is called in /metrics. Any thread, no state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metrics/metric_table.h"

namespace cobnut {

struct PrometheusName {
  std::string name;
  bool is_counter = false;
  bool names_master = false;  // it has the labels master_host and master_port
  double divisor = 1;         // from the unit of INFO to that of the name
};

// The rule: `redis_` and the name in INFO, with `_total` for a counter. Our own fields keep their
// `cobnut_`. The exceptions are those of redis_exporter. Nothing: the field is no metric.
std::optional<PrometheusName> prometheus_name(std::string_view field, MetricKind kind);
// The same for a field in the line of a map.
std::string prometheus_map_name(std::string_view field, MetricKind kind);

}  // namespace cobnut
