// Reads the server's counters once a second, and puts the differences into the history. It runs no
// command and locks no shard, so the console does not show up in its own plots.
// Owner: the thread of the HTTP port.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "http/diagnosis/client_watch.h"
#include "http/sample_history.h"
#include "metrics/map_metrics.h"
#include "metrics/metric_table.h"
#include "server_state/server.h"

namespace cobnut::http {

class Sampler {
 public:
  Sampler(Server& server, SampleHistory& history);

  // The first call only notes where the counters stand. REQUIRES: the thread may read the options.
  void sample(int64_t now_ms, const ClientImpact& impact);
  // Returns the stats that the last sample() has read.
  const ServerStats& stats() const { return stats_; }
  // Returns MapSample::id. REQUIRES: stats() has the map.
  uint64_t id_of_map(const std::string& name) const { return map_ids_.at(name); }

 private:
  static constexpr size_t kRows = DurationHistogram::kBuckets / kBucketsPerRow;
  // The counters of one command at the last sample().
  struct Counted {
    uint64_t calls = 0;
    std::array<uint64_t, kRows> rows{};
  };

  void add_commands(Sample& sample);
  static void add_requests(const RequestTotals& before, const RequestTotals& now, Sample& sample);
  void add_maps(const ServerStats& now, Sample& sample);
  void mark_events(const ServerStats& now);
  std::string changed_options();

  Server& server_;
  SampleHistory& history_;
  std::array<const Metric*, kSeries.size()> metrics_{};
  std::array<const MapMetric*, kMapSeries.size()> map_metrics_{};
  std::map<std::string, uint64_t> map_ids_;  // by name; only the maps of stats_
  uint64_t last_map_id_ = 0;
  int64_t last_ms_ = 0;  // monotonic time of the last sample(); 0 before the first
  ServerStats stats_;
  std::map<uint16_t, Counted> commands_;  // by number; only those that ran
  uint64_t flush_position_ = 0;           // in the FlushLog
  uint64_t options_version_ = 0;
  Options options_;  // copy of the options at options_version_
};

}  // namespace cobnut::http
