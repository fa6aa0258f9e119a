#include "metrics/latency_monitor.h"

#include <doctest/doctest.h>

#include "metrics/command_log.h"

namespace cobnut {
namespace {

Timestamp at(int64_t s) { return {s * 1000, s * 1000}; }

}  // namespace

TEST_CASE("spikes of one second are one, and only the latest are kept") {
  LatencyMonitor monitor;
  CHECK(monitor.event("command").spikes.empty());
  monitor.add("command", at(100), 20);
  monitor.add("command", at(100), 50);
  monitor.add("command", at(100), 30);
  REQUIRE(monitor.event("command").spikes.size() == 1);
  CHECK(monitor.event("command").spikes[0].took_ms == 50);
  for (int64_t s = 101; s < 400; s++) monitor.add("command", at(s), 10);
  const LatencyEvent event = monitor.event("command");
  CHECK(event.spikes.size() == LatencyEvent::kSpikesMax);
  CHECK(event.spikes.back().time_s == 399);
  CHECK(event.longest_ms == 50);
}

TEST_CASE("events are forgotten one by one or all at once") {
  LatencyMonitor monitor;
  monitor.add("a", at(1), 1);
  monitor.add("b", at(1), 1);
  monitor.add("c", at(1), 1);
  CHECK(monitor.forget("b"));
  CHECK_FALSE(monitor.forget("b"));
  CHECK(monitor.events().size() == 2);
  CHECK(monitor.forget_all() == 2);
  CHECK(monitor.events().empty());
}

TEST_CASE("the summary of an event") {
  LatencyMonitor monitor;
  monitor.add("command", at(100), 20);
  monitor.add("command", at(110), 40);
  const LatencySummary summary = summary_of(monitor.event("command"));
  CHECK(summary.average_ms == doctest::Approx(30));
  CHECK(summary.deviation_ms == doctest::Approx(10));
  CHECK(summary.period_s == doctest::Approx(10));
  CHECK(summary.least_ms == 20);
  CHECK(summary.most_ms == 40);
}

TEST_CASE("the graph: one column a spike, with its age below") {
  LatencyMonitor monitor;
  monitor.add("command", at(1000), 10);
  monitor.add("command", at(1030), 120);
  monitor.add("command", at(1059), 65);
  const std::string graph = latency_graph("command", monitor.event("command"), 1060);
  CHECK(graph == "command - high 120 ms, low 10 ms (all time high 120 ms)\n" +
                     std::string(80, '-') +
                     "\n"
                     " # \n"
                     " | \n"
                     " |#\n"
                     "_||\n"
                     "\n"
                     "131\n"
                     "m0s\n"
                     " s \n");
  LatencyMonitor many;
  for (int64_t s = 0; s < 200; s++) many.add("x", at(s), s);
  CHECK(latency_graph("x", many.event("x"), 300).size() < 1000);
}

TEST_CASE("how long ago a spike was does not change when the system's clock is set") {
  LatencyMonitor monitor;
  monitor.add("command", {.clock_ms = 100'000, .unix_ms = 9'000'000}, 20);
  monitor.add("command", {.clock_ms = 130'000, .unix_ms = 1'000'000}, 20);
  CHECK(summary_of(monitor.event("command")).period_s == 30);
  CHECK(monitor.event("command").spikes[0].time_s == 9000);
  const std::string graph = latency_graph("command", monitor.event("command"), 145);
  CHECK(graph.ends_with("41\n55\nss\n"));
}

TEST_CASE("the slow log keeps the newest, and numbers them from the start") {
  CommandLog log;
  for (int i = 0; i < 5; i++) log.add({.amount = i}, 3);
  CHECK(log.size() == 3);
  const std::vector<LoggedCommand> two = log.latest(2);
  REQUIRE(two.size() == 2);
  CHECK(two[0].id == 4);
  CHECK(two[0].amount == 4);
  CHECK(two[1].id == 3);
  CHECK(log.latest(100).size() == 3);
  log.clear();
  CHECK(log.size() == 0);
  log.add({}, 3);
  CHECK(log.latest(1)[0].id == 5);
  log.add({}, 0);
  CHECK(log.size() == 0);
}

}  // namespace cobnut
