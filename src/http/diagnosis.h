// The headline of the console: the worst problem of the server, and what to do about it. Any
// thread, no state.
#pragma once

#include <cstdint>
#include <string>

#include "http/health.h"
#include "http/sample_history.h"
#include "metrics/metric_table.h"
#include "server_state/cluster_view.h"

namespace cobnut::http {

struct Symptoms {
  const ServerStats& stats;
  const SampleHistory& history;
  const ClusterView* cluster = nullptr;  // nullptr: this is no cluster
  Readiness readiness = Readiness::kReady;
  bool is_stalled = false;
  bool lacks_disk = false;  // less than min-free-disk is left for the log
};

struct Diagnosis {
  enum class Level : uint8_t { kGood, kWarning, kBad };
  Level level = Level::kGood;
  std::string finding = "Healthy.";
  std::string advice;
};

Diagnosis diagnose(const Symptoms& symptoms);

}  // namespace cobnut::http
