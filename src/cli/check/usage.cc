#include "cli/check/usage.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/statistics.h"

namespace cobnut::cli::check {
namespace {

// Servers send these to each other, or an operator does. No application depends on them.
constexpr Bytes kInternalCommands[] = {
    "module|*", "cluster|migration", "cluster|syncslots", "trimslots", "_ft.*",
    "ft._*",    "search.*",          "timeseries.*"};

// Cobnut has these built in. It has CL.THROTTLE of redis-cell.
constexpr Bytes kPresentModules[] = {"rejson",      "json", "bf",        "search",
                                     "searchlight", "lua",  "redis-cell"};
// Redis 8 always loads these. Their commands and keys show whether they are in use.
constexpr Bytes kBundledModules[] = {"timeseries", "vectorset"};

// A difference of docs/reference/differences.md that the use of a command can meet.
struct Difference {
  Bytes commands;  // globs, with blanks between them
  Bytes text;
};

// The most consequential ones come first, because the screen has room for only a few.
constexpr Difference kDifferences[] = {
    {"eval* fcall*", "Scripts have memory limits, and redis.set_repl has no effect."},
    {"xread xreadgroup",
     "If several streams get entries at once, a blocked XREAD returns only the first."},
    {"json.*",
     "JSON paths follow RFC 9535, and their patterns have RE2's syntax. With unusual paths, a "
     "replica of Redis can end up with a different document."},
    {"ft.search ft.aggregate ft.hybrid",
     "A search fails at its TIMEOUT instead of returning a part, and some queries find more."},
    {"copy bitop [szg]*store",
     "COPY, BITOP and ...STORE send their whole result to the AOF and replicas."},
    {"sort sort_ro", "SORT ... ALPHA compares bytes, and ignores the locale."},
    {"migrate", "MIGRATE is refused inside MULTI and scripts."},
    {"script|debug", "There is no Lua debugger."},
    {"debug", "Many subcommands of DEBUG are missing. DEBUG HELP lists the others."},
    {"scan",
     "SCAN is limited by time, so continue until the cursor is 0, even after an empty page."},
    {"keys smembers sinter sunion sdiff", "KEYS and set commands return results in another order."},
    {"flushdb flushall", "FLUSHDB and FLUSHALL free memory in the background, even with SYNC."},
    {"rename renamenx move", "RENAME and MOVE copy a string, so they can fail with OOM."},
    {"xinfo|stream", "XINFO STREAM shows the fields of Redis 8.8 only for extended streams."},
    {"exists ttl", "EXISTS and TTL add nothing to keyspace_hits or keyspace_misses."},
    {"monitor", "MONITOR shows each client's commands in order, but has no total order."},
    {"latency|histogram", "Latency percentiles are approximate."},
};

bool is_met(const Difference& difference, const Statistics& statistics) {
  return std::ranges::any_of(split_words(difference.commands), [&](const std::string& glob) {
    return std::ranges::any_of(statistics.commands,
                               [&](const auto& used) { return glob_match(glob, used.first); });
  });
}

// `name` is "get" or "client|list".
bool has_command(const CommandTable& table, Bytes name) {
  const size_t bar = name.find('|');
  const CommandSpec* const spec = table.find(name.substr(0, bar));
  if (spec == nullptr) return false;
  return bar == Bytes::npos || spec->subcommands.empty() ||
         CommandTable::subcommand(*spec, name.substr(bar + 1)) != spec;
}

std::string as_typed(Bytes name) {
  std::string typed = to_upper(name);
  std::ranges::replace(typed, '|', ' ');
  return typed;
}

std::string span_of(int64_t seconds) {
  constexpr int64_t kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour;
  if (seconds >= 2 * kDay) return counted(seconds / kDay, "day");
  if (seconds >= 2 * kHour) return counted(seconds / kHour, "hour");
  return seconds >= 2 * kMinute ? counted(seconds / kMinute, "minute") : counted(seconds, "second");
}

class UsageCheck {
 public:
  UsageCheck(const CommandTable& table, Section& section) : table_(table), section_(section) {}

  Status read(Node& node) {
    const Words requests[] = {{"INFO", "commandstats"}, {"CLIENT", "LIST"}, {"MODULE", "LIST"}};
    Result<std::vector<Answer>> answers = node.ask_all(requests);
    RETURN_IF_ERROR(answers);
    read_commandstats(node, (*answers)[0]);
    read_clients((*answers)[1]);
    read_modules(node, (*answers)[2]);
    return Ok{};
  }

  void report() {
    report_missing();
    if (uptime_seconds_) {
      section_.note("The statistics cover at most " + span_of(*uptime_seconds_) +
                    ", since a start or CONFIG RESETSTAT. They show neither arguments nor "
                    "pipelines, in which Cobnut may run other clients' commands.");
    }
    for (const Difference& difference : kDifferences) {
      if (is_met(difference, statistics_)) section_.note(std::string(difference.text));
    }
    Table clients{"clients", {"client library", "connections"}};
    for (const auto& [name, count] : statistics_.libraries)
      clients.rows.push_back({name, Cell::count(count)});
    section_.tables.push_back(std::move(clients));
  }

 private:
  void read_commandstats(const Node& node, const Answer& answer) {
    const bool has_statistics = answer.text.find("cmdstat_") != std::string::npos;
    is_complete_ &= has_statistics;
    if (answer.is_error()) return section_.refused("Commands in use", "INFO commandstats", answer);
    if (!has_statistics) return section_.not_checked("Commands in use: INFO does not show them.");
    statistics_.add_commandstats(answer.text);
    const int64_t seconds = parse_int(node.info("uptime_in_seconds")).value_or(0);
    uptime_seconds_ = std::min(uptime_seconds_.value_or(seconds), seconds);
    if (node.is_before("7.0.0"))
      section_.not_checked("Subcommands in use: Redis counts them only from version 7.");
  }

  void read_clients(const Answer& answer) {
    if (answer.is_error()) return section_.refused("Clients", "CLIENT LIST", answer);
    statistics_.add_clients(answer.text);
  }

  void read_modules(const Node& node, const Answer& answer) {
    if (answer.is_error()) return section_.refused("Modules", "MODULE LIST", answer);
    for (const Answer& module : answer.elements) {
      const std::string name = to_lower(module.field("name"));
      if (name == "search" && node.is_valkey())
        section_.note("Programs for Valkey's search need search-default-dialect 2.");
      if (std::ranges::count(kPresentModules, name) + std::ranges::count(kBundledModules, name) ==
          0)
        section_.obstacle("Cobnut cannot load the module " + module.field("name") + ".");
    }
  }

  void report_missing() {
    std::vector<std::string> needed, others;
    Table missing{"missing", {"missing command", "calls"}};
    for (const auto& used : statistics_.commands) {
      const auto& [name, calls] = used;
      if (has_command(table_, name)) continue;
      const bool is_internal = std::ranges::any_of(
          kInternalCommands, [&](Bytes glob) { return glob_match(glob, used.first); });
      const bool is_needed = !is_internal && calls.all > calls.failed;
      (is_needed ? needed : others).push_back(as_typed(name));
      if (is_needed) missing.rows.push_back({as_typed(name), Cell::count(calls.all)});
    }
    section_.tables.push_back(std::move(missing));
    if (!needed.empty())
      section_.obstacle("Cobnut lacks " + listed(needed) + ", which clients use.");
    if (!others.empty()) {
      section_.note("Cobnut lacks " + listed(others) +
                    ". These calls have all failed, or serve only to run Redis itself.");
    }
    if (needed.empty() && is_complete_) {
      const int64_t present = std::ssize(statistics_.commands) - std::ssize(others);
      section_.fine("Cobnut has the " + counted(present, "command") + " in use.");
    }
  }

  const CommandTable& table_;
  Section& section_;
  Statistics statistics_;
  bool is_complete_ = true;                // Each server has shown its commandstats.
  std::optional<int64_t> uptime_seconds_;  // the shortest
};

}  // namespace

Status check_usage(Source& source, const CommandTable& commands, Report& report) {
  UsageCheck check(commands, report.section("Commands"));
  for (Node& node : source.masters) RETURN_IF_ERROR(check.read(node));
  for (Node& node : source.replicas) RETURN_IF_ERROR(check.read(node));
  check.report();
  return Ok{};
}

}  // namespace cobnut::cli::check
