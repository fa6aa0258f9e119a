#include "metrics/metric_reference.h"

#include "base/bytes.h"
#include "base/markdown.h"
#include "base/text.h"
#include "metrics/map_metrics.h"
#include "metrics/prometheus.h"
#include "metrics/prometheus_names.h"

namespace cobnut {
namespace {

// The lines of INFO that have no row in metric_table().
struct OtherInfoLine {
  Bytes section, name, doc;
};
constexpr OtherInfoLine kOtherInfoLines[] = {
    {"replication", "slave<n>",
     "a replica's `ip`, `port`, `state` and `type`, the `offset` that it has acknowledged, and the "
     "seconds since then (`lag`); one that loads a full sync is online with offset 0"},
    {"hotkeys", "hotkeys-tracking-active", "1 while HOTKEYS tracks keys"},
    {"hotkeys", "hotkeys-cmd-cpu-time", "milliseconds of CPU time that this tracking has cost"},
    {"modules", "module", "the `name` and version (`ver`) of a built-in module"},
    {"commandstats", "cmdstat_<command>",
     "`calls`, their microseconds (`usec`, `usec_per_call`), `rejected_calls` that did not run, "
     "and `failed_calls` that ran and returned an error"},
    {"errorstats", "errorstat_<code>", "the `count` of error replies with this code"},
    {"latencystats", "latency_percentiles_usec_<command>",
     "the percentiles in latency-tracking-info-percentiles, in microseconds"},
    {"requests", "request_percentiles_usec",
     "the median, p99 and p99.9 of the microseconds from a request's arrival to its reply"},
    {"requests", "request_part_<part>",
     "the microseconds that all requests (`usec`) and the slow ones (`slow_usec`) have spent on "
     "[this part](../operating/slow.md#what-requests-wait-for)"},
    {"failover", "failover_peer<n>",
     "the `host`, `port` and `id` of an entry of failover-peers, its `role` (master, replica, "
     "voter "
     "or none), whether it is a `member`, `reachable` and `in_sync`, a replica's `lag_bytes`, and "
     "the settings in which it `differs` from this member"},
    {"maps", "map<n>", "a map's percent-encoded `name`, and [its metrics](#per-map)"},
    {"search", "index<n>", "an index's percent-encoded `name`, and [its metrics](#per-index)"},
    {"keyspace", "db<n>",
     "the `keys` of a database, those with a TTL (`expires`), and the hashes that have a field "
     "with a TTL (`subexpiry`); `avg_ttl` is always 0"},
    {"keysizes", "db<n>_distrib_<type>_<unit>",
     "keys by length, in powers of two; only `INFO keysizes` has it, and scans all keys for it"},
};

Bytes metric_kind_name(MetricKind kind) {
  if (kind == MetricKind::kInfo) return "info";
  return kind == MetricKind::kCounter ? "counter" : "gauge";
}

std::string field_table_head(Bytes title) {
  return markdown_table_head(title, {"field", "kind", "meaning", "in Prometheus"});
}

std::string field_table_row(const Metric& metric) {
  const std::optional<PrometheusName> exported = prometheus_name(metric.name, metric.kind);
  return markdown_row({markdown_code(metric.name), metric_kind_name(metric.kind), metric.doc,
                       exported ? markdown_code(exported->name) : ""});
}

}  // namespace

std::string metric_tables_markdown() {
  std::string out;
  Bytes section;
  for (const Metric& metric : metric_table()) {
    if (metric.section != section) out += field_table_head("INFO " + to_lower(metric.section));
    section = metric.section;
    out += field_table_row(metric);
  }
  out += markdown_table_head("Other lines of INFO", {"section", "line", "meaning"});
  for (const OtherInfoLine& line : kOtherInfoLines)
    out += markdown_row({line.section, markdown_code(line.name), line.doc});

  out += field_table_head("Per map");
  for (const MapMetric& metric : map_metrics()) {
    out += markdown_row({markdown_code(metric.name), metric_kind_name(metric.kind), metric.doc,
                         markdown_code(prometheus_map_name(metric.name, metric.kind))});
  }
  out += markdown_table_head("Per index", {"field", "kind", "meaning"});
  for (const IndexMetric& metric : kIndexMetrics)
    out += markdown_row({markdown_code(metric.name), "gauge", metric.doc});

  out += field_table_head("CLUSTER INFO");
  for (const Metric& metric : cluster_info_metrics()) out += field_table_row(metric);

  out += markdown_table_head("Other Prometheus metrics", {"metric", "kind", "meaning"});
  for (const PrometheusFamily& family : prometheus_families()) {
    const std::string name = markdown_code(family.name);
    const bool is_listed = out.find("| " + name + " |\n") != std::string::npos;
    if (!is_listed) out += markdown_row({name, family.type, family.help});
  }
  return out;
}

}  // namespace cobnut
