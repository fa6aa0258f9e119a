// All that the console's first line is made from.
#pragma once

#include <span>

#include "http/diagnosis/client_watch.h"
#include "http/health.h"
#include "http/sample_history.h"
#include "memory/memory_limit.h"
#include "metrics/curve_stats.h"
#include "metrics/metric_table.h"
#include "server_state/cluster_view.h"

namespace cobnut::http {

struct Symptoms {
  const ServerStats& stats;
  const SampleHistory& history;
  const ClusterView* cluster = nullptr;  // nullptr: this is no cluster
  Readiness readiness = Readiness::kReady;
  bool is_stalled = false;
  bool lacks_disk = false;        // the AOF refuses writes, or has less than min-free-disk left
  bool requires_replicas = true;  // false: min-replicas-max-lag turns min-replicas-to-write off
  ClientImpact clients;
  std::span<const CurveStats> curves;
  MemoryLimit memory_limit;
  uint64_t anonymous_resident = 0;      // bytes
  std::string difference_of_node = {};  // ClusterSurvey::find_difference()
};

}  // namespace cobnut::http
