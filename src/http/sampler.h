// Reads the server's counters once a second, and puts the differences into the history. It runs no
// command and enters no shard, so the console does not show up in its own plots.
// Owner: the thread of the HTTP port.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "http/sample_history.h"
#include "metrics/metric_table.h"
#include "server_state/server.h"

namespace cobnut::http {

class Sampler {
 public:
  Sampler(Server& server, History& history);

  // The first call only notes where the counters stand. REQUIRES: the thread may read the options.
  void sample(int64_t now_ms);
  const MetricFacts& facts() const { return facts_; }  // of the last call

 private:
  static constexpr size_t kRows = DurationHistogram::kBuckets / kBucketsPerRow;
  struct Counted {  // of a command, at the last call
    uint64_t calls = 0;
    std::array<uint64_t, kRows> rows{};
  };

  void add_commands(Sample& sample);
  void mark_events(const MetricFacts& now);
  std::string changed_options();

  Server& server_;
  History& history_;
  std::array<const Metric*, kSeries.size()> metrics_{};
  int64_t last_ms_ = 0;  // monotonic; 0: there was no call yet
  MetricFacts facts_;
  std::map<uint16_t, Counted> commands_;  // by number; only those that ran
  uint64_t options_version_ = 0;
  Options options_;  // of that version
};

}  // namespace cobnut::http
