#include "metrics/prometheus.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "base/version.h"
#include "metrics/map_metrics.h"
#include "metrics/prometheus_names.h"
#include "metrics/wait_texts.h"

namespace cobnut {
namespace {

constexpr size_t kErrorCodesMax = 128;  // the others count as `other`
constexpr size_t kDatabasesShown = 16;  // also without keys; the others only with keys

// `name="value",name="value"`. A value may be any bytes.
std::string labels_of(std::initializer_list<std::pair<Bytes, Bytes>> labels) {
  std::string text;
  for (const auto& [name, value] : labels) {
    text.append(text.empty() ? "" : ",").append(name).append("=\"");
    for (const char c : printable(value)) {
      if (c == '\\' || c == '"') text += '\\';
      text += c;
    }
    text += '"';
  }
  return text;
}

class Exposition {
 public:
  // Each metric that is begun is added to `families`, even if it gets no sample.
  explicit Exposition(std::vector<PrometheusFamily>* families) : families_(families) {}

  // The samples that follow belong to this metric. One without samples leaves no line.
  void begin(std::string name, Bytes type, Bytes help) {
    if (families_ != nullptr) families_->push_back({name, std::string(type), std::string(help)});
    name_ = std::move(name);
    heading_ = "# HELP " + name_ + " ";
    for (const char c : help) heading_.append(c == '\\' ? 2 : 1, c);
    heading_.append("\n# TYPE ").append(name_).append(" ").append(type).append("\n");
  }

  template <typename Number>
  void sample(Number value, Bytes labels = {}, Bytes suffix = {}) {
    text_.append(std::exchange(heading_, {})).append(name_).append(suffix);
    if (!labels.empty()) text_.append("{").append(labels).append("}");
    char digits[kDoubleTextMax];
    text_.append(" ").append(digits, format_double(static_cast<double>(value), digits));
    text_ += '\n';
  }

  template <typename Number>
  void gauge(std::string name, Bytes help, Number value, Bytes labels = {}) {
    begin(std::move(name), "gauge", help);
    sample(value, labels);
  }

  std::string take() { return std::move(text_); }

 private:
  std::vector<PrometheusFamily>* families_;  // may be null
  std::string text_, name_, heading_;
};

// INFO rounds a double, and redis_exporter shows what INFO says.
double rounded(double value, int digits) {
  const double scale = std::pow(10, digits);
  return std::nearbyint(value * scale) / scale;
}

std::optional<double> number_of_value(const MetricValue& value, int digits) {
  if (const auto* number = std::get_if<uint64_t>(&value)) return static_cast<double>(*number);
  if (const auto* number = std::get_if<int64_t>(&value)) return static_cast<double>(*number);
  if (const auto* number = std::get_if<double>(&value)) return rounded(*number, digits);
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr) return std::nullopt;
  if (*text == "ok" || *text == "up") return 1;
  if (*text == "err" || *text == "fail" || *text == "down") return 0;
  const std::optional<int64_t> number = parse_int(*text);
  return number ? std::optional(static_cast<double>(*number)) : std::nullopt;
}

std::string master_labels(const ServerStats& stats) {
  if (!stats.replica) return {};
  return labels_of({{"master_host", stats.replica->master_host},
                    {"master_port", to_text(stats.replica->master_port)}});
}

void add_field(Exposition& out, const ServerStats& stats, const Metric& metric,
               const MetricValue& value) {
  const std::optional<PrometheusName> name = prometheus_name(metric.name, metric.kind);
  std::optional<double> number = number_of_value(value, metric.digits);
  // redis_exporter gives 0 for the texts of INFO cluster.
  if (!number && metric.name.starts_with("cluster_") && std::holds_alternative<std::string>(value))
    number = 0;
  if (!name || !number) return;
  out.begin(name->name, name->is_counter ? "counter" : "gauge",
            std::string(metric.name) + ": " + std::string(metric.doc));
  out.sample(*number / name->divisor, name->names_master ? master_labels(stats) : "");
  if (metric.name == "mem_fragmentation_ratio")
    out.gauge("redis_memory_fragmentation_ratio",
              "mem_fragmentation_ratio, as some dashboards call it", *number);
  if (metric.name == "total_system_memory")
    out.gauge("redis_total_system_memory_bytes", "total_system_memory, as dashboards call it",
              *number);
}

constexpr Metric cluster_info_metric(Bytes field, Bytes doc) {
  const bool grows = field.starts_with("total_") || field.starts_with("cluster_stats_");
  return {.name = field, .kind = grows ? MetricKind::kCounter : MetricKind::kGauge, .doc = doc};
}

constexpr Metric kClusterInfoMetrics[] = {
    cluster_info_metric("cluster_state", "ok, or fail while the cluster is down"),
    cluster_info_metric("cluster_slots_assigned", "slots that have a master"),
    cluster_info_metric("cluster_slots_ok", "slots whose master works"),
    cluster_info_metric("cluster_slots_pfail", "slots whose master this node cannot reach"),
    cluster_info_metric("cluster_slots_fail",
                        "slots whose master has failed, as a majority agrees"),
    cluster_info_metric("cluster_known_nodes", "nodes that this node knows, including itself"),
    cluster_info_metric("cluster_size", "masters that have slots"),
    cluster_info_metric("cluster_current_epoch", "the highest epoch that this node has seen"),
    cluster_info_metric("cluster_my_epoch", "the configuration epoch of this node"),
    cluster_info_metric("cluster_stats_messages_sent",
                        "messages sent on the cluster bus; each type also has a field, such as "
                        "cluster_stats_messages_ping_sent"),
    cluster_info_metric("cluster_stats_messages_received",
                        "messages received on the cluster bus; each type also has a field"),
    cluster_info_metric("total_cluster_links_buffer_limit_exceeded",
                        "links closed for cluster-link-sendbuf-limit"),
};

// A field that INFO has too is there already.
void add_cluster_info(Exposition& out, const ServerStats& stats, Bytes text) {
  for (size_t end = 0; (end = text.find("\r\n")) != Bytes::npos; text.remove_prefix(end + 2)) {
    const Bytes line = text.substr(0, end);
    const Bytes field = line.substr(0, line.find(':'));
    if (std::ranges::count(metric_table(), field, &Metric::name) > 0) continue;
    const Metric* row = std::ranges::find(kClusterInfoMetrics, field, &Metric::name);
    const bool has_row = row != std::end(kClusterInfoMetrics);
    add_field(out, stats, has_row ? *row : cluster_info_metric(field, "as in CLUSTER INFO"),
              std::string(line.substr(line.find(':') + 1)));
  }
}

void add_instance(Exposition& out, const ServerStats& stats) {
  out.gauge("redis_up", "always 1; alert on Prometheus's own up metric instead", 1);
  out.gauge("redis_start_time_seconds", "Unix time of the start", stats.started_s);
  out.gauge("redis_instance_info",
            "always 1; the labels have the role, mode, version, port and ids", 1,
            labels_of({{"maxmemory_policy", stats.maxmemory_policy},
                       {"os", stats.os},
                       {"process_id", to_text(stats.process_id)},
                       {"redis_build_id", stats.build_id},
                       {"redis_mode", stats.cluster_enabled ? "cluster" : "standalone"},
                       {"redis_version", redis_version()},
                       {"role", stats.replica ? "slave" : "master"},
                       {"run_id", stats.run_id},
                       {"tcp_port", to_text(stats.tcp_port)}}));
  out.gauge("cobnut_build_info", "always 1; the label `version` has Cobnut's own version", 1,
            labels_of({{"version", kCobnutVersion}}));
  out.gauge("redis_config_io_threads", "threads that serve connections", stats.loops);
  out.gauge("redis_config_maxclients", "option maxclients", stats.clients_max);
  out.gauge("redis_config_maxmemory", "option maxmemory", stats.maxmemory);
}

void add_replicas(Exposition& out, const ServerStats& stats) {
  if (stats.replica) {
    out.gauge("redis_slave_info", "1 on a replica; the labels name its master", 1,
              master_labels(stats) + "," +
                  labels_of({{"read_only", stats.replica->read_only ? "1" : "0"}}));
  }
  // Two replicas may announce the same address, and Prometheus takes a series only once.
  std::map<std::string, const ServerStats::OwnReplica*> replicas;
  for (const ServerStats::OwnReplica& replica : stats.replicas) {
    replicas[labels_of({{"slave_ip", replica.address},
                        {"slave_port", to_text(replica.port)},
                        {"slave_state", replica.state}})] = &replica;
  }
  out.begin("redis_connected_slave_lag_seconds", "gauge",
            "seconds since a replica's last acknowledgement, by `slave_ip`, `slave_port` and "
            "`slave_state`");
  for (const auto& [labels, replica] : replicas) out.sample(replica->lag_s, labels);
  out.begin(
      "redis_connected_slave_offset_bytes", "gauge",
      "the offset that a replica has acknowledged, by `slave_ip`, `slave_port` and `slave_state`");
  for (const auto& [labels, replica] : replicas) out.sample(replica->offset, labels);
}

void add_copies(Exposition& out, const ScrapeStats& more) {
  out.begin("cobnut_copy_behind_bytes", "gauge",
            "bytes that a replica of this master in a cluster or failover group has not "
            "acknowledged, by `node`");
  for (const auto& [id, bytes] : more.copies_behind) out.sample(bytes, labels_of({{"node", id}}));
}

void add_failover_group(Exposition& out, const ServerStats& stats) {
  if (!stats.failover) return;
  const FailoverStats& group = *stats.failover;
  out.gauge("redis_failover_info",
            "1 in a failover group; the labels have the `state` and the `master`", 1,
            labels_of({{"master", group.master}, {"state", group.state}}));
  out.gauge("redis_failover_has_master", "1 while this member knows a master that may serve",
            !group.master.empty());
  const auto add = [&](const char* name, Bytes help, auto value_of) {
    out.begin(name, "gauge", help);
    for (const PeerStats& peer : group.peers) {
      if (const std::optional<uint64_t> value = std::invoke(value_of, peer))
        out.sample(*value, labels_of({{"peer", peer.address}}));
    }
  };
  add("redis_failover_peer_member", "1 if the group counts the `peer` as a member",
      &PeerStats::is_member);
  add("redis_failover_peer_reachable", "1 if the `peer` has answered within cluster-node-timeout",
      &PeerStats::is_reachable);
  add("redis_failover_peer_in_sync", "1 if the `peer` is the master or an in-sync replica",
      &PeerStats::is_in_sync);
  add("redis_failover_peer_lag_bytes", "bytes by which a replica is behind the master, by `peer`",
      &PeerStats::lag_bytes);
  out.begin("redis_failover_peer_role", "gauge", "1 for the `role` that the `peer` has");
  for (const PeerStats& peer : group.peers)
    out.sample(1, labels_of({{"peer", peer.address}, {"role", peer.role_name()}}));
  out.begin("redis_failover_peer_differs", "gauge",
            "1 for each `setting` in which the `peer` differs from this member");
  for (const PeerStats& peer : group.peers) {
    for (const std::string& setting : peer.differences)
      out.sample(1, labels_of({{"peer", peer.address}, {"setting", setting}}));
  }
}

void add_databases(Exposition& out, const ServerStats& stats) {
  const auto add = [&](const char* name, Bytes help, size_t always, auto value_of) {
    out.begin(name, "gauge", help);
    for (size_t db = 0; db < stats.databases.size(); db++) {
      if (db >= always && stats.databases[db].keys == 0) continue;
      out.sample(value_of(stats.databases[db]), labels_of({{"db", "db" + std::to_string(db)}}));
    }
  };
  const size_t always = stats.cluster_enabled ? 1 : kDatabasesShown;
  add("redis_db_keys", "keys by `db`, for the first 16 databases and all that have keys", always,
      [](const auto& db) { return db.keys; });
  add("redis_db_keys_expiring", "keys with a TTL, by `db`", always,
      [](const auto& db) { return db.expiring; });
  add("redis_db_keys_with_expiring_items", "hashes that have a field with a TTL, by `db`", 0,
      [](const auto& db) { return db.with_expiring_fields; });
  add("redis_db_avg_ttl_seconds", "always 0: TTLs are not sampled", 0,
      [](const auto&) { return 0; });
}

// printable() spells a line break as \n. The name's own backslashes are doubled, so that two maps
// never share a series.
std::string map_label(Bytes map) {
  std::string name;
  for (const char c : map) name.append(c == '\\' ? 2 : 1, c);
  return labels_of({{"map", name}});
}

void add_maps(Exposition& out, const ServerStats& stats) {
  for (const MapMetric& metric : map_metrics()) {
    const bool is_counter = metric.kind == MetricKind::kCounter;
    out.begin(prometheus_map_name(metric.name, metric.kind), is_counter ? "counter" : "gauge",
              metric.doc);
    for (const MapStats& map : stats.maps) {
      if (const std::optional<uint64_t> value = metric.get(map))
        out.sample(*value, map_label(map.name));
    }
  }
}

// The curve of maxmemory has an empty label `map`, which Prometheus takes for none.
void add_curves(Exposition& out, const std::vector<CurveStats>& curves) {
  const auto add = [&](const char* name, Bytes help, auto field) {
    out.begin(name, "gauge", help);
    for (const CurveStats& curve : curves) {
      for (size_t i = 0; i < kCurvePoints; i++) {
        const std::string factor = labels_of({{"factor", format_double(kCurveFactors[i])}});
        if (const std::optional value = curve.points[i].*field)
          out.sample(*value, factor + "," + map_label(curve.map));
      }
    }
  };
  add("cobnut_curve_hit_ratio",
      "the hit ratio at `factor` times the limit of `map`, or of maxmemory if that label is empty; "
      "unknown points are absent",
      &CurvePoint::hit_ratio);
  add("cobnut_curve_bytes", "the memory at `factor` times the limit, by `map`", &CurvePoint::bytes);
  out.begin("cobnut_curve_overhead_bytes", "gauge", "the memory that the curve takes, by `map`");
  for (const CurveStats& curve : curves) out.sample(curve.overhead_bytes, map_label(curve.map));
  out.begin("cobnut_curve_lost_events_total", "counter",
            "samples dropped under load, by `map`; many make the curve less exact");
  for (const CurveStats& curve : curves) out.sample(curve.lost_events, map_label(curve.map));
}

void add_tier_state(Exposition& out, const TierStats& tier) {
  if (tier.state == TierState::kOff) return;
  out.begin("redis_tier_state", "gauge", "1 for the `state` that the tier is in");
  for (const Bytes name : std::span(kTierStateNames).subspan(1))
    out.sample(name == tier.state_name(), labels_of({{"state", name}}));
}

void add_archive_state(Exposition& out, ArchiveState state) {
  if (state == ArchiveState::kOff) return;
  out.begin("redis_archive_state", "gauge", "1 for the `state` that the archive is in");
  for (size_t i = 1; i < kArchiveStateNames.size(); i++)
    out.sample(i == static_cast<size_t>(state), labels_of({{"state", kArchiveStateNames[i]}}));
}

// Scripts choose their own codes, so a code may be any bytes.
void add_errors(Exposition& out, const ServerStats& stats) {
  std::map<std::string, uint64_t> counts;
  for (const auto& [code, count] : stats.errors_by_code)
    counts[labels_of({{"err", counts.size() < kErrorCodesMax ? Bytes(code) : "other"}})] += count;
  out.begin("redis_errors_total", "counter",
            "error replies by their code, `err`; codes after the first 128 count as other");
  for (const auto& [labels, count] : counts) out.sample(count, labels);
}

void add_slow_events(Exposition& out, const ScrapeStats& more) {
  const LoggedCommand last = more.last_slow_command.value_or(LoggedCommand{});
  out.gauge("redis_slowlog_length", "commands in SLOWLOG", more.slow_commands);
  out.gauge("redis_slowlog_last_id", "the id of the latest command in SLOWLOG", last.id);
  out.gauge("redis_last_slow_execution_duration_seconds",
            "duration of the latest command in SLOWLOG", static_cast<double>(last.amount) / 1e6);
  const auto add = [&](const char* name, Bytes help, auto value_of) {
    out.begin(name, "gauge", help);
    for (const auto& [event_name, event] : more.latency_events) {
      if (event.spikes.empty()) continue;
      out.sample(value_of(event.spikes.back()), labels_of({{"event_name", event_name}}));
    }
  };
  add("redis_latency_spike_last",
      "Unix time of the latest spike in LATENCY LATEST, by `event_name`",
      [](const LatencySpike& spike) { return spike.time_s; });
  add("redis_latency_spike_duration_seconds", "duration of the latest spike, by `event_name`",
      [](const LatencySpike& spike) { return static_cast<double>(spike.took_ms) / 1e3; });
}

using CommandRun = ServerStats::Command;

uint64_t microseconds_of(const CommandRun& command) { return command.nanoseconds / 1000; }
double seconds_of(const CommandRun& command) {
  return static_cast<double>(microseconds_of(command)) / 1e6;
}

void add_commands(Exposition& out, const ServerStats& stats) {
  const auto add = [&](const char* name, Bytes help, auto value_of) {
    out.begin(name, "counter", help);
    for (const CommandRun& command : stats.commands_run)
      out.sample(std::invoke(value_of, command), labels_of({{"cmd", command.name}}));
  };
  add("redis_commands_total", "calls, by `cmd`", &CommandRun::calls);
  add("redis_commands_duration_seconds_total", "total duration of calls, by `cmd`", seconds_of);
  add("redis_commands_failed_calls_total", "calls that ran and failed, by `cmd`",
      &CommandRun::failed);
  add("redis_commands_rejected_calls_total", "calls that were refused, by `cmd`",
      &CommandRun::rejected);

  out.begin("redis_latency_percentiles_usec", "summary",
            "INFO latencystats, by `cmd` and `quantile`");
  for (const CommandRun& command : stats.commands_run) {
    if (command.percentiles_ns.empty()) continue;
    std::map<double, double> percentiles;  // the option may name one twice
    for (size_t i = 0; i < stats.percentiles.size(); i++)
      percentiles[stats.percentiles[i]] = command.percentiles_ns[i];
    const std::string labels = labels_of({{"cmd", command.name}});
    for (const auto& [percent, ns] : percentiles)
      out.sample(ns / 1000, labels + ",quantile=\"" + format_double(percent) + "\"");
    out.sample(microseconds_of(command), labels, "_sum");
    out.sample(command.calls, labels, "_count");
  }
}

void add_histogram(Exposition& out, const std::string& labels, const DurationSteps& steps,
                   double seconds) {
  const std::string limit = labels + (labels.empty() ? "le=\"" : ",le=\"");
  for (size_t i = 0; i < steps.within.size(); i++) {
    const double limit_s = static_cast<double>(steps.limits_us[i]) / 1e6;
    out.sample(steps.within[i], limit + format_double(limit_s) + "\"", "_bucket");
  }
  out.sample(steps.total, limit + "+Inf\"", "_bucket");
  out.sample(seconds, labels, "_sum");
  out.sample(steps.total, labels, "_count");
}

void add_histograms(Exposition& out, const ServerStats& stats, const ScrapeStats& more) {
  out.begin("cobnut_command_seconds", "histogram",
            "duration of calls by `cmd`, in 12 buckets from 10 microseconds to 1 second; needs "
            "latency-tracking");
  for (const CommandRun& command : stats.commands_run) {
    const auto found = more.durations.find(command.name);
    if (found == more.durations.end()) continue;
    add_histogram(out, labels_of({{"cmd", command.name}}), found->second, seconds_of(command));
  }
}

// No limit is more than twice the one before it. So an interpolated percentile is within a factor
// of two of the true one.
constexpr auto kRequestLimitsUs = [] {
  std::array<uint64_t, 28> limits{};
  size_t count = 0;
  for (uint64_t decade = 10; count < limits.size(); decade *= 10) {
    for (const uint64_t factor : {1U, 2U, 3U, 5U}) limits[count++] = factor * decade;
  }
  return limits;
}();
static_assert(kRequestLimitsUs.back() * 1000 < DurationHistogram::kMostNs);

void add_requests(Exposition& out, const RequestTotals& requests) {
  const auto add_parts = [&](const char* name, Bytes help, const TimeParts& us) {
    out.begin(name, "counter", help);
    for (size_t i = 0; i < kWaitKinds; i++) {
      out.sample(static_cast<double>(us.values[i]) / 1e6,
                 labels_of({{"part", kWaitTexts[i].label}}));
    }
  };
  const TimeParts all_us = requests.all().us;
  out.begin("cobnut_request_seconds", "histogram",
            "time from a request's arrival to its reply, in 28 buckets from 10 microseconds to 50 "
            "seconds");
  add_histogram(out, "", DurationSteps(requests.durations, kRequestLimitsUs),
                static_cast<double>(all_us.total()) / 1e6);
  add_parts("cobnut_request_part_seconds_total",
            "time of all requests, by the `part`: their execution, or what they waited for",
            all_us);
  add_parts("cobnut_slow_request_part_seconds_total",
            "time of the requests that took 100 ms or longer, by the `part`", requests.slow().us);
}

void add_all_metrics(Exposition& out, const ServerStats& stats, const ScrapeStats& more) {
  add_instance(out, stats);
  for (const Metric& metric : metric_table()) add_field(out, stats, metric, metric.get(stats));
  add_cluster_info(out, stats, more.cluster_info);
  add_replicas(out, stats);
  add_copies(out, more);
  add_failover_group(out, stats);
  add_databases(out, stats);
  add_maps(out, stats);
  add_curves(out, more.curves);
  add_tier_state(out, stats.tier);
  add_archive_state(out, stats.archive.state);
  add_errors(out, stats);
  add_slow_events(out, more);
  add_commands(out, stats);
  add_histograms(out, stats, more);
  if (stats.requests) add_requests(out, *stats.requests);
}

}  // namespace

// A bucket that lies on both sides of a limit counts as above it.
DurationSteps::DurationSteps(const DurationCounts& counts, std::span<const uint64_t> its_limits_us)
    : limits_us(its_limits_us), total(counts.total()) {
  uint64_t seen = 0;
  size_t bucket = 0;
  for (const uint64_t limit_us : limits_us) {
    for (; DurationHistogram::bucket_end(bucket) <= limit_us * 1000; bucket++)
      seen += counts.count(bucket);
    within.push_back(seen);
  }
}

std::string prometheus_text(const ServerStats& stats, const ScrapeStats& more) {
  Exposition out(nullptr);
  add_all_metrics(out, stats, more);
  return out.take();
}

std::vector<PrometheusFamily> prometheus_families() {
  ServerStats stats;  // Only a replica with a tier in a failover group begins all metrics.
  stats.replica = ServerStats::Replica{};
  stats.tier.state = TierState::kOk;
  stats.archive.state = ArchiveState::kOk;
  stats.failover = FailoverStats{};
  stats.requests = RequestTotals{};
  std::vector<PrometheusFamily> families;
  Exposition out(&families);
  add_all_metrics(out, stats, {});
  return families;
}

std::span<const Metric> cluster_info_metrics() { return kClusterInfoMetrics; }

}  // namespace cobnut
