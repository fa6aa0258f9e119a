// What the console plots: 10 minutes with a sample a second, and 24 hours with one a minute. A
// sample takes less than 3 KB, and 56 bytes for each map. Owner: the thread of the HTTP port.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cobnut::http {

// The fields of INFO that are kept. Of a counter it is the growth in a second.
constexpr auto kSeries = std::to_array<std::string_view>({
    "used_memory_dataset",
    "used_memory_overhead",
    "mem_clients_normal",
    "mem_replication_backlog",
    "mem_aof_buffer",
    "allocator_frag_bytes",
    "allocator_rss_bytes",
    "maxmemory",
    "total_commands_processed",
    "keyspace_hits",
    "keyspace_misses",
    "evicted_keys",
    "expired_keys",
    "connected_clients",
    "blocked_clients",
    "rejected_connections",
    "cobnut_log_living_bytes",
    "cobnut_log_dead_bytes",
    "cobnut_log_write_amplification",
    "aof_rewrite_in_progress",
    "aof_delayed_fsync",
    "cluster_replies_without_backup",
    "tier_memory_bytes",
    "tier_reads",
    "tier_reads_in_place",
    "tier_read_usec",
    "tier_written_bytes",
    "tier_copied_bytes",
    "tier_read_errors",
    "used_cpu_user",
    "used_cpu_sys",
    "total_net_input_bytes",
    "total_net_output_bytes",
    "total_net_repl_input_bytes",
    "total_net_repl_output_bytes",
    "cobnut_requests_slow",
});

// The same for the metrics of each map.
constexpr auto kMapSeries = std::to_array<std::string_view>(
    {"keys", "bytes", "max_keys", "max_bytes", "hits", "misses", "evicted", "expired", "refused",
     "store_loads", "store_rows_written", "outbox_keys"});

struct MapSample {
  uint64_t id = 0;  // a map that returns after it was missing from a sample gets a new one
  std::array<float, kMapSeries.size()> values{};
};

// A row of the heat map is so many buckets of DurationHistogram: four rows for a power of two.
constexpr size_t kBucketsPerRow = 4;

struct Sample {
  static constexpr size_t kCommandsMax = 8;  // the busiest ones
  // Pairs of a number and its calls a second.
  using Calls = std::vector<std::pair<uint16_t, float>>;

  uint64_t serial = 0;  // History gives it, from 1 on
  int64_t time_ms = 0;  // Unix time of its end
  float seconds = 0;    // that it covers
  std::array<float, kSeries.size()> values{};
  Calls commands;   // by the number of the command
  Calls durations;  // by the row of the heat map, ascending
  Calls errors;     // by the index in kErrorKindNames
  Calls waiting;    // requests, by the index in kWaitKindNames
  // From arrival to reply: requests by the row of the heat map, and the microseconds of all
  // requests and of the slow ones by the index in kWaitKindNames.
  Calls requests, parts, slow_parts;
  std::vector<MapSample> maps;  // those that exist at its end, so at most kMapsMax

  float value(std::string_view series) const;    // REQUIRES: it is in kSeries
  const MapSample* find_map(uint64_t id) const;  // nullptr: it has none
};

// Something that explains a bend in the plots.
struct Annotation {
  int64_t time_ms;  // Unix
  std::string text;
};

class SampleHistory {
 public:
  static constexpr size_t kSecondsMax = 10 * 60, kMinutesMax = 24 * 60, kMarksMax = 200;
  static constexpr size_t kSamplesPerMinute = 60;

  void add(Sample second);
  void mark(Annotation mark);

  // Oldest first.
  const std::deque<Sample>& seconds() const { return seconds_; }
  const std::deque<Sample>& minutes() const { return minutes_; }
  const std::deque<Annotation>& marks() const { return marks_; }
  // How much a counter of kSeries has grown in the last minute.
  double last_minute(std::string_view series) const;

 private:
  Sample mean_of_last_minute() const;

  uint64_t serial_ = 0;
  std::deque<Sample> seconds_, minutes_;
  std::deque<Annotation> marks_;
};

}  // namespace cobnut::http
