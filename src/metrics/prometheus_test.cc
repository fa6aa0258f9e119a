#include "metrics/prometheus.h"

#include <doctest/doctest.h>

#include <set>
#include <sstream>

#include "metrics/prometheus_names.h"

namespace cobnut {
namespace {

bool exposes(const std::string& text, const std::string& line) {
  return text.find("\n" + line + "\n") != std::string::npos;
}

TEST_CASE("prometheus: a new row gets its name by the rule") {
  CHECK(prometheus_name("new_things", MetricKind::kGauge)->name == "redis_new_things");
  CHECK(prometheus_name("total_things", MetricKind::kCounter)->name == "redis_things_total");
  CHECK(prometheus_name("cobnut_things", MetricKind::kCounter)->name == "cobnut_things_total");
  CHECK(prometheus_name("cluster_things", MetricKind::kCounter)->name == "redis_cluster_things");
  CHECK(!prometheus_name("executable", MetricKind::kInfo));
}

TEST_CASE("prometheus: every number of the table is there, and no series twice") {
  ServerStats stats{.cluster_enabled = true,
                    .replica = {{.master_host = "master", .master_port = 1, .syncs = true}}};
  stats.replicas.assign(2, {.address = "10.0.0.1", .state = "online"});
  stats.percentiles = {99, 99};
  stats.commands_run.push_back({.name = "get", .calls = 1, .percentiles_ns = {1500, 1500}});
  const std::string text = prometheus_text(
      stats,
      {.cluster_info = "cluster_state:ok\r\ncluster_enabled:1\r\n", .copies_behind = {{"ab", 7}}});
  std::set<std::string> seen;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    CHECK_MESSAGE(seen.insert(line.substr(0, line.rfind(' '))).second, line);
  for (const Metric& metric : metric_table()) {
    if (metric.kind == MetricKind::kInfo || metric.get(stats).index() == 0) continue;
    const std::string name = prometheus_name(metric.name, metric.kind)->name;
    CHECK_MESSAGE(seen.contains("# TYPE " + name), name);
  }
  CHECK(exposes(text, R"(redis_master_link_up{master_host="master",master_port="1"} 0)"));
  CHECK(exposes(text, R"(redis_latency_percentiles_usec{cmd="get",quantile="99"} 1.5)"));
  CHECK(exposes(text, "redis_cluster_state 1"));
  CHECK(exposes(text, R"(cobnut_copy_behind_bytes{node="ab"} 7)"));
}

TEST_CASE("prometheus: a label may hold any bytes") {
  ServerStats stats;
  stats.errors_by_code = {{"A\"} 1\nb\\", 1}, {"\xff", 2}, {"\\xff", 3}};
  const std::string text = prometheus_text(stats, {});
  CHECK(exposes(text, R"(redis_errors_total{err="A\"} 1\\nb\\"} 1)"));
  CHECK(exposes(text, R"(redis_errors_total{err="\\xff"} 5)"));
}

TEST_CASE("prometheus: error codes and empty databases are limited") {
  ServerStats stats;
  for (int i = 0; i < 200; i++) stats.errors_by_code["E" + std::to_string(i)] = 1;
  stats.databases.resize(100);
  stats.databases[50].keys = 7;
  const std::string text = prometheus_text(stats, {});
  CHECK(exposes(text, R"(redis_errors_total{err="other"} 72)"));
  CHECK(exposes(text, R"(redis_db_keys{db="db15"} 0)"));
  CHECK(!exposes(text, R"(redis_db_keys{db="db16"} 0)"));
  CHECK(exposes(text, R"(redis_db_keys{db="db50"} 7)"));
}

TEST_CASE("prometheus: the buckets of a histogram add up") {
  DurationHistogram histogram;
  histogram.add(900, 5);
  histogram.add(30'000, 2);
  histogram.add(5'000'000'000);
  DurationCounts counts;
  counts.add(histogram);
  ServerStats stats;
  stats.commands_run.push_back({.name = "get", .calls = 8, .nanoseconds = 5'000'064'500});
  const std::string text = prometheus_text(stats, {.durations = {{"get", DurationSteps(counts)}}});
  CHECK(exposes(text, R"(cobnut_command_seconds_bucket{cmd="get",le="0.000025"} 5)"));
  CHECK(exposes(text, R"(cobnut_command_seconds_bucket{cmd="get",le="0.00005"} 7)"));
  CHECK(exposes(text, R"(cobnut_command_seconds_bucket{cmd="get",le="1"} 7)"));
  CHECK(exposes(text, R"(cobnut_command_seconds_bucket{cmd="get",le="+Inf"} 8)"));
  CHECK(exposes(text, R"(cobnut_command_seconds_sum{cmd="get"} 5.000064)"));
}

TEST_CASE("prometheus: the buckets of requests tell a wait of seconds from one of milliseconds") {
  RequestTimes times;
  for (const uint64_t ms : {271U, 3500U}) {
    TimeParts ns;
    ns[WaitKind::kStore] = ms * 1'000'000;
    times.add(ns, 1);
  }
  ServerStats stats;
  stats.requests.emplace().add(times);
  const std::string text = prometheus_text(stats, {});
  CHECK(exposes(text, R"(cobnut_request_seconds_bucket{le="0.2"} 0)"));
  CHECK(exposes(text, R"(cobnut_request_seconds_bucket{le="0.3"} 1)"));
  CHECK(exposes(text, R"(cobnut_request_seconds_bucket{le="3"} 1)"));
  CHECK(exposes(text, R"(cobnut_request_seconds_bucket{le="5"} 2)"));
}

}  // namespace
}  // namespace cobnut
