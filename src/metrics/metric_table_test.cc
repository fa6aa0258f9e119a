#include "metrics/metric_table.h"

#include <doctest/doctest.h>

#include <cmath>
#include <cstdio>
#include <random>
#include <set>

namespace cobnut {
namespace {

TEST_CASE("every metric has a name of its own, a section and a meaning") {
  std::set<std::string_view> names;
  for (const Metric& metric : metric_table()) {
    INFO(metric.name);
    CHECK(names.insert(metric.name).second);
    CHECK_FALSE(metric.section.empty());
    CHECK_FALSE(metric.doc.empty());
    const MetricValue value = metric.get(ServerStats{});
    CHECK((metric.kind == MetricKind::kInfo || !std::holds_alternative<std::string>(value)));
  }
}

TEST_CASE("every metric stands in INFO, once, in its section") {
  // Some are there only for a replica whose keys arrive, and if writes depend on replicas.
  ServerStats stats{.replica = ServerStats::Replica{.syncs = true}, .replicas_wanted = 1};
  stats.cluster_enabled = true;
  stats.failover = FailoverStats{};
  stats.archive.state = ArchiveState::kOk;
  stats.archive.restored_as = "copy";
  stats.stop_left_ms = 0;  // and one while the server stops
  const std::string all = info_text(stats, info_section::kAll);
  for (const Metric& metric : metric_table()) {
    const std::string line = "\r\n" + std::string(metric.name) + ":";
    const size_t at = all.find(line);
    INFO(metric.name);
    CHECK(at != std::string::npos);
    CHECK(all.find(line, at + 1) == std::string::npos);
    const std::string_view sections[] = {metric.section};
    CHECK(info_text(stats, info_sections(sections)).find(line) != std::string::npos);
  }
  CHECK(info_text(ServerStats{}, info_sections({})).find("master_host") == std::string::npos);
}

TEST_CASE("an error of the archive takes one line of INFO") {
  const ServerStats stats{.archive = {.state = ArchiveState::kFailing, .error = "a\r\nrole:b"}};
  const std::string text = info_text(stats, info_section::kPersistence);
  CHECK(text.find("\r\narchive_error:a\\r\\nrole:b\r\n") != std::string::npos);
  CHECK(info_text({}, info_section::kPersistence).ends_with("\r\narchive_state:off\r\n"));
}

TEST_CASE("sizes for people") {
  CHECK_EQ(human_bytes(0), "0B");
  CHECK_EQ(human_bytes(1023), "1023B");
  CHECK_EQ(human_bytes(1024), "1.00K");
  CHECK_EQ(human_bytes(1536 * 1024), "1.50M");
  CHECK_EQ(human_bytes(25276502016), "23.54G");
  CHECK_EQ(human_bytes(1ull << 40), "1.00T");
  CHECK_EQ(human_bytes(UINT64_MAX), "16384.00P");
}

TEST_CASE("fixed-point numbers are rounded as printf rounds them") {
  std::vector<double> values = {0, -0.0, -1.5, 0.125, 0.375, 9.999, 1e300, HUGE_VAL};
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; i++) {
    const double near_tie = static_cast<double>(random() >> (i % 64)) / 200;
    values.insert(values.end(), {near_tie, std::nextafter(near_tie, 0.0)});
  }
  for (const double value : values) {
    for (const int digits : {0, 2, 3, 6, 7}) {
      char expected[400];
      snprintf(expected, sizeof expected, "%.*f", digits, value);
      REQUIRE_EQ(fixed_point_text(value, digits), std::string(expected));
    }
  }
}

std::string persistence(const ServerStats& stats) {
  const std::string_view sections[] = {"persistence"};
  return info_text(stats, info_sections(sections));
}

TEST_CASE("INFO tells how far the start has read") {
  ServerStats stats;
  stats.wall_us = 1'010'000'000;
  stats.loading = true;
  stats.loading_began_s = 1000;
  stats.loading_bytes = 4000;
  stats.loaded_bytes = 1000;
  stats.loading_used_memory = 5000;
  std::string text = persistence(stats);
  CHECK(text.find("\r\nloading_loaded_perc:25.00\r\n") != std::string::npos);
  CHECK(text.find("\r\nloading_eta_seconds:29\r\n") != std::string::npos);
  CHECK(text.find("\r\nloading_rdb_used_mem:5000\r\n") != std::string::npos);
  stats.loading_began_s = 1010;
  CHECK(persistence(stats).find("\r\nloading_eta_seconds:1\r\n") != std::string::npos);
  stats.loading = false;
  CHECK(persistence(stats).find("\r\nloading_eta_seconds:0\r\n") != std::string::npos);
}

TEST_CASE("INFO tells what the data log holds and costs") {
  ServerStats stats;
  stats.log_on = true;
  stats.log_bytes = 1000;
  stats.logged_bytes = 300;
  stats.logged_keys = 12;
  stats.log_written = 3000;
  stats.log_copied = 1000;
  std::string text = persistence(stats);
  CHECK(text.find("\r\ncobnut_log_living_bytes:396\r\n") != std::string::npos);
  CHECK(text.find("\r\ncobnut_log_dead_bytes:604\r\n") != std::string::npos);
  CHECK(text.find("\r\ncobnut_log_write_amplification:1.50\r\n") != std::string::npos);
  stats.log_bytes = 350;  // the first compaction has not ended, or large values are smaller on disk
  text = persistence(stats);
  CHECK(text.find("\r\ncobnut_log_living_bytes:350\r\n") != std::string::npos);
  CHECK(text.find("\r\ncobnut_log_dead_bytes:0\r\n") != std::string::npos);
}

TEST_CASE("numbers in INFO") {
  ServerStats stats;
  stats.cpu_user_s = 1.5;
  stats.keyspace_bytes = 100;
  stats.process_resident = 250;
  stats.allocator_resident = 200;
  stats.log_waiting_bytes = 30;
  stats.databases = {{1, 0}, {0, 0}, {5, 2}};
  const std::string_view sections[] = {"cpu", "memory", "keyspace"};
  const std::string text = info_text(stats, info_sections(sections));
  CHECK(text.starts_with("# Memory\r\nused_memory:100\r\n"));
  CHECK(text.find("\r\nused_cpu_user:1.500000\r\n") != std::string::npos);
  CHECK(text.find("\r\nmem_fragmentation_ratio:2.50\r\n") != std::string::npos);
  CHECK(text.find("\r\nrss_overhead_ratio:1.25\r\nrss_overhead_bytes:50\r\n") != std::string::npos);
  CHECK(text.find("\r\nmem_aof_buffer:30\r\n") != std::string::npos);
  CHECK(
      text.ends_with("\r\n\r\n# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0,subexpiry=0\r\n"
                     "db2:keys=5,expires=2,avg_ttl=0,subexpiry=0\r\n"));
}

}  // namespace
}  // namespace cobnut
