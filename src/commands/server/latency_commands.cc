// LATENCY: the spikes that latency-monitor-threshold asks for, and how long commands take.
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/server/server_stats.h"
#include "metrics/request_report.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_latency_latest(Context& cx, Args) {
  const auto events = cx.server.latency.events();
  cx.reply.array(events.size());
  for (const auto& [name, event] : events) {
    cx.reply.array(4);
    cx.reply.bulk(name);
    cx.reply.integer(event.spikes.back().time_s);
    cx.reply.integer(event.spikes.back().took_ms);
    cx.reply.integer(event.longest_ms);
  }
}

void cmd_latency_history(Context& cx, Args args) {
  const LatencyEvent event = cx.server.latency.event(args[2]);
  cx.reply.array(event.spikes.size());
  for (const LatencySpike& spike : event.spikes) {
    cx.reply.array(2);
    cx.reply.integer(spike.time_s);
    cx.reply.integer(spike.took_ms);
  }
}

void cmd_latency_graph(Context& cx, Args args) {
  const LatencyEvent event = cx.server.latency.event(args[2]);
  if (event.spikes.empty())
    return cx.reply.error_format(err::kNoLatencySamples, shown_size(args[2]), args[2].data());
  cx.reply.verbatim(latency_graph(args[2], event, monotonic_clock_ms() / 1000), "txt");
}

void cmd_latency_reset(Context& cx, Args args) {
  if (args.size() == 2)
    return cx.reply.integer(static_cast<int64_t>(cx.server.latency.forget_all()));
  int64_t forgotten = 0;
  for (const Bytes event : args.argv().subspan(2))
    forgotten += cx.server.latency.forget(event) ? 1 : 0;
  cx.reply.integer(forgotten);
}

// -- LATENCY DOCTOR

std::string with_one_decimal(double value) { return formatted("{:.1f}", value); }

std::string event_line(const std::string& name, const LatencyEvent& event) {
  const LatencySummary summary = summary_of(event);
  std::string line = "- " + name + ": " + std::to_string(event.spikes.size()) +
                     (event.spikes.size() == 1 ? " spike" : " spikes") + ", " +
                     with_one_decimal(summary.average_ms) + " ms on average (mean deviation " +
                     with_one_decimal(summary.deviation_ms) + " ms), the longest ever " +
                     std::to_string(event.longest_ms) + " ms";
  if (summary.period_s > 0) line += ", one every " + with_one_decimal(summary.period_s) + " s";
  return line + ".\n";
}

std::string latency_report(const Options& options,
                           const std::map<std::string, LatencyEvent, std::less<>>& events,
                           bool has_requests) {
  if (options.latency_monitor_threshold == 0)
    return std::string(has_requests ? "The latency of single commands" : "Latency") +
           " is not monitored: CONFIG SET latency-monitor-threshold <milliseconds> switches it "
           "on.\n";
  if (events.empty())
    return formatted(
        "{}{} ms or longer (latency-monitor-threshold).\n",
        has_requests ? "No command or background job has run for " : "Nothing has taken ",
        options.latency_monitor_threshold);
  std::string report =
      formatted("What took {} ms or longer:\n\n", options.latency_monitor_threshold);
  for (const auto& [name, event] : events) report += event_line(name, event);
  report += "\nWhat may help:\n\n";
  if (events.contains("command") || events.contains("fast-command")) {
    report += options.slowlog_log_slower_than < 0
                  ? "- The slow log is off (slowlog-log-slower-than): it names the commands.\n"
                  : "- SLOWLOG GET names the commands that took long.\n";
    report +=
        "- A command holds its shards while it runs: walk with SCAN in place of KEYS, and "
        "ask for parts of large values.\n";
  }
  if (events.contains("fast-command"))
    report +=
        "- Commands that are always fast took long: the machine was busy with something "
        "else, or swaps.\n";
  if (events.contains("expire-cycle"))
    report += "- Removing expired keys took long: spread the times at which keys expire.\n";
  return report;
}

void cmd_latency_doctor(Context& cx, Args) {
  const std::string requests = request_report(gather_request_times(cx.server));
  const std::string spikes =
      latency_report(cx.server.options.current(), cx.server.latency.events(), !requests.empty());
  cx.reply.verbatim(requests.empty() ? spikes : requests + "\n" + spikes, "txt");
}

// -- LATENCY HISTOGRAM

// The rows that are asked for: of a container all of its subcommands. Unknown names are passed
// over.
std::vector<const CommandSpec*> used_rows_named(const Server& server, Args args) {
  std::vector<const CommandSpec*> used = used_commands(server);
  if (args.size() == 2) return used;
  std::vector<const CommandSpec*> rows;
  for (const Bytes name : args.argv().subspan(2)) {
    for (const CommandSpec* spec : used) {
      const Bytes full = spec->name;
      const Bytes container = full.substr(0, full.find('|'));
      if (equal_ignore_case(full, name) || equal_ignore_case(container, name)) rows.push_back(spec);
    }
  }
  return rows;
}

void cmd_latency_histogram(Context& cx, Args args) {
  std::vector<std::pair<const CommandSpec*, DurationCounts>> found;
  for (const CommandSpec* spec : used_rows_named(cx.server, args)) {
    DurationCounts counts;
    if (gather_durations(cx.server, *spec, counts)) found.emplace_back(spec, counts);
  }
  cx.reply.map(found.size());
  for (const auto& [spec, counts] : found) {
    cx.reply.bulk(spec->name);
    cx.reply.map(2);
    reply_pair(cx.reply, "calls", counts.total());
    cx.reply.bulk("histogram_usec");
    const auto steps = counts.cumulative_usec();
    cx.reply.map(steps.size());
    for (const auto& [limit_us, count] : steps) {
      cx.reply.integer(static_cast<int64_t>(limit_us));
      cx.reply.integer(static_cast<int64_t>(count));
    }
  }
}

constexpr Bytes kLatencyHelp[] = {
    "DOCTOR",
    "    What slow requests have waited for, what the spikes say, and what may help.",
    "GRAPH <event>",
    "    The spikes of an event, drawn.",
    "HISTOGRAM [<command> ...]",
    "    How many calls of each command took no longer than so many microseconds.",
    "HISTORY <event>",
    "    The spikes of an event: Unix time and milliseconds of each.",
    "LATEST",
    "    The latest spike of each event: name, Unix time, milliseconds, the longest ever.",
    "RESET [<event> ...]",
    "    Forgets the spikes of these events, or of all, and counts the events.",
};

constexpr uint64_t kLatencyFlags = kAdmin | kNoscript | kLoading | kStale;
constexpr std::string_view kLatencyTips =
    "nondeterministic_output request_policy:all_nodes response_policy:special";

constexpr CommandSpec kLatencyTable[] = {
    {.name = "latency|doctor",
     .run = cmd_latency_doctor,
     .arity = 2,
     .flags = kLatencyFlags,
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Tells what the latency spikes say.",
     .tips = kLatencyTips},
    {.name = "latency|graph",
     .run = cmd_latency_graph,
     .arity = 3,
     .flags = kLatencyFlags,
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Draws the latency spikes of an event.",
     .syntax = "event",
     .tips = kLatencyTips},
    help_row<kLatencyHelp>("latency|help", "Explains the subcommands of LATENCY.", "2.8.13"),
    {.name = "latency|histogram",
     .run = cmd_latency_histogram,
     .arity = -2,
     .flags = kLatencyFlags | kSolo,
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of commands",
     .summary = "Returns how long commands take, as cumulative distributions.",
     .syntax = "[command...]",
     .tips = kLatencyTips},
    {.name = "latency|history",
     .run = cmd_latency_history,
     .arity = 3,
     .flags = kLatencyFlags,
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Returns the latency spikes of an event.",
     .syntax = "event",
     .tips = kLatencyTips},
    {.name = "latency|latest",
     .run = cmd_latency_latest,
     .arity = 2,
     .flags = kLatencyFlags,
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Returns the latest latency spike of each event.",
     .tips = kLatencyTips},
    {.name = "latency|reset",
     .run = cmd_latency_reset,
     .arity = -2,
     .flags = kLatencyFlags,
     .since = "2.8.13",
     .complexity = "O(1)",
     .summary = "Forgets the latency spikes of some events, or of all.",
     .syntax = "[event...]",
     .tips = "request_policy:all_nodes response_policy:agg_sum"},
};

constexpr CommandSpec kLatencyRows[] = {
    {.name = "latency",
     .arity = -2,
     .since = "2.8.13",
     .summary = "A container for commands that look at how long things take.",
     .subcommands = kLatencyTable},
};

}  // namespace

constinit const std::span<const CommandSpec> kLatencyCommands =
    command_rows<kLatencyRows, kServerGroup>();

}  // namespace cobnut
