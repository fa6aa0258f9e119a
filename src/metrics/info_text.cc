// The text of INFO, from the table of metrics.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <iterator>

#include "base/format.h"
#include "base/modules.h"
#include "base/numbers.h"
#include "base/text.h"
#include "metrics/map_metrics.h"
#include "metrics/metric_table.h"
#include "metrics/request_report.h"

namespace cobnut {
namespace {

using Stats = ServerStats;

// Appends the part of a line after the name.
void append_info_number(std::string& text, auto number) {
  char rest[32] = ":";
  char* end = std::to_chars(rest + 1, std::end(rest) - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  text.append(rest, static_cast<size_t>(end - rest));
}

void append_info_line(std::string& text, const Metric& metric, const MetricValue& value) {
  if (std::holds_alternative<std::monostate>(value)) return;
  text += metric.name;
  if (const auto* count = std::get_if<uint64_t>(&value)) return append_info_number(text, *count);
  if (const auto* number = std::get_if<int64_t>(&value)) return append_info_number(text, *number);
  text += ':';
  if (const auto* real = std::get_if<double>(&value)) {
    text += fixed_point_text(*real, metric.digits);
  } else {
    text += std::get<std::string>(value);
  }
  text += '\r';
  text += '\n';
}

// Returns value * 10^digits as printf rounds it, or nothing if one multiplication cannot tell.
// The product is rounded too. That may move it onto a half, but never across one.
std::optional<uint64_t> fixed_point_units(double value, int digits) {
  constexpr double kScales[] = {1e1, 1e2, 1e3, 1e4, 1e5, 1e6};
  if (digits < 1 || digits > std::ssize(kScales) || std::signbit(value)) return std::nullopt;
  const double scaled = value * kScales[digits - 1];
  if (!(scaled < 0x1p52)) return std::nullopt;
  const auto whole = static_cast<uint64_t>(scaled);
  const double fraction = scaled - static_cast<double>(whole);
  if (fraction == 0.5) return std::nullopt;
  return whole + (fraction > 0.5);
}

// These are no rows of the table, because Prometheus allows no hyphen in a name.
std::string hotkeys_lines(const Stats& stats) {
  if (!stats.hotkeys_overhead_ms) return {};
  return formatted("hotkeys-tracking-active:{}\r\nhotkeys-cmd-cpu-time:{}\r\n",
                   int{stats.hotkeys_active}, *stats.hotkeys_overhead_ms);
}

std::string module_lines(const Stats&) {
  std::string lines;
  for (const BuiltInModule& module : kBuiltInModules) {
    lines += formatted("module:name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                       module.name, kModuleVersion);
  }
  return lines;
}

std::string command_lines(const Stats& stats) {
  std::string lines;
  for (const Stats::Command& command : stats.commands_run) {
    const uint64_t usec = command.nanoseconds / 1000;
    lines += "cmdstat_" + command.name + ":calls=" + std::to_string(command.calls) +
             ",usec=" + std::to_string(usec) +
             ",usec_per_call=" + fixed_point_text(ratio(usec, command.calls), 2) +
             ",rejected_calls=" + std::to_string(command.rejected) +
             ",failed_calls=" + std::to_string(command.failed) + "\r\n";
  }
  return lines;
}

std::string error_lines(const Stats& stats) {
  std::string lines;
  for (const auto& [code, count] : stats.errors_by_code)
    lines += formatted("errorstat_{}:count={}\r\n", code, count);
  return lines;
}

std::string latency_lines(const Stats& stats) {
  std::string lines;
  for (const Stats::Command& command : stats.commands_run) {
    if (command.percentiles_ns.empty()) continue;
    lines += "latency_percentiles_usec_" + command.name + ":";
    for (size_t i = 0; i < stats.percentiles.size(); i++) {
      lines += (i == 0 ? "p" : ",p") + format_double(stats.percentiles[i]) + "=" +
               fixed_point_text(command.percentiles_ns[i] / 1000, 3);
    }
    lines += "\r\n";
  }
  return lines;
}

std::string request_lines(const Stats& stats) {
  return stats.requests ? request_info_lines(*stats.requests) : "";
}

std::string replica_lines(const ServerStats& stats) {
  std::string lines;
  for (size_t i = 0; i < stats.replicas.size(); i++) {
    const ServerStats::OwnReplica& replica = stats.replicas[i];
    lines += "slave" + std::to_string(i) + ":ip=" + replica.address +
             ",port=" + std::to_string(replica.port) + ",state=" + replica.state +
             ",offset=" + std::to_string(replica.offset) + ",lag=" + std::to_string(replica.lag_s) +
             ",type=replica\r\n";
  }
  return lines;
}

// Clients split at commas and equals signs, and Python also ends a line at U+0085 and U+2028.
std::string percent_encoded(Bytes text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte > ' ' && byte <= '~' && Bytes(",=%\"'\\").find(c) == Bytes::npos) {
      encoded += c;
    } else {
      encoded += {'%', "0123456789ABCDEF"[byte >> 4], "0123456789ABCDEF"[byte & 15]};
    }
  }
  return encoded;
}

std::string peer_lines(const ServerStats& stats) {
  std::string lines;
  if (!stats.failover) return lines;
  const auto flag = [](bool is_set) { return is_set ? "1" : "0"; };
  for (size_t i = 0; i < stats.failover->peers.size(); i++) {
    const PeerStats& peer = stats.failover->peers[i];
    const std::string differs = join(peer.differences, "|", percent_encoded);
    lines += "failover_peer" + std::to_string(i) + ":host=" + percent_encoded(peer.host) +
             ",port=" + std::to_string(peer.port) + ",id=" + percent_encoded(peer.id) +
             ",role=" + std::string(peer.role_name()) + ",member=" + flag(peer.is_member) +
             ",reachable=" + flag(peer.is_reachable) + ",in_sync=" + flag(peer.is_in_sync) +
             ",lag_bytes=" + std::to_string(peer.lag_bytes.value_or(0)) + ",differs=" + differs +
             "\r\n";
  }
  return lines;
}

std::string map_lines(const ServerStats& stats) {
  std::string lines;
  for (size_t i = 0; i < stats.maps.size(); i++) {
    lines += formatted("map{}:name={}", i, percent_encoded(stats.maps[i].name));
    for (const MapMetric& metric : map_metrics()) {
      if (const std::optional<uint64_t> value = metric.get(stats.maps[i]))
        lines.append(",").append(metric.name).append("=").append(std::to_string(*value));
    }
    lines += "\r\n";
  }
  return lines;
}

std::string index_lines(const ServerStats& stats) {
  std::string lines;
  for (size_t i = 0; i < stats.indexes.size(); i++) {
    const SearchIndexStats& index = stats.indexes[i];
    lines += formatted("index{}:name={}", i, percent_encoded(index.name));
    for (const IndexMetric& metric : kIndexMetrics)
      lines.append(",").append(metric.name).append("=").append(std::to_string(index.*metric.field));
    lines += "\r\n";
  }
  return lines;
}

// A key's time to live is not sampled: avg_ttl is 0, Redis's "not known".
std::string keyspace_lines(const ServerStats& stats) {
  std::string lines;
  for (size_t db = 0; db < stats.databases.size(); db++) {
    const ServerStats::Database& database = stats.databases[db];
    if (database.keys == 0) continue;
    lines += formatted("db{}:keys={},expires={},avg_ttl=0,subexpiry={}\r\n", db, database.keys,
                       database.expiring, database.with_expiring_fields);
  }
  return lines;
}

// INFO's headings in order. Those with a function have a line for each module, command,
// error, peer, map or database.
struct Section {
  std::string_view name;
  InfoSections bit;
  std::string (*lines)(const Stats&) = nullptr;
};
constexpr Section kSections[] = {
    {"Server", info_section::kServer},
    {"Clients", info_section::kClients},
    {"Memory", info_section::kMemory},
    {"Persistence", info_section::kPersistence},
    {"Stats", info_section::kStats},
    {"Replication", info_section::kReplication, replica_lines},
    {"CPU", info_section::kCpu},
    {"Hotkeys", info_section::kHotkeys, hotkeys_lines},
    {"Modules", info_section::kModules, module_lines},
    {"Commandstats", info_section::kCommandstats, command_lines},
    {"Errorstats", info_section::kErrorstats, error_lines},
    {"Latencystats", info_section::kLatencystats, latency_lines},
    {"Requests", info_section::kRequests, request_lines},
    {"Cluster", info_section::kCluster},
    {"Failover", info_section::kFailover, peer_lines},
    {"Maps", info_section::kMaps, map_lines},
    {"Search", info_section::kSearch, index_lines},
    {"Tier", info_section::kTier},
    {"Keyspace", info_section::kKeyspace, keyspace_lines},
};

InfoSections sections_named(std::string_view name) {
  // As in Redis, this name includes the sections of the modules, and module_list does not.
  if (equal_ignore_case(name, "modules")) return info_section::kModules | info_section::kSearch;
  for (const Section& section : kSections) {
    if (equal_ignore_case(name, section.name)) return section.bit;
  }
  if (equal_ignore_case(name, "default")) return info_section::kDefault;
  if (equal_ignore_case(name, "all") || equal_ignore_case(name, "everything"))
    return info_section::kAll;
  return equal_ignore_case(name, "module_list") ? info_section::kModules : 0;
}

// By the index in kSections.
const std::vector<const Metric*>& rows_of_section(size_t index) {
  static const auto all = [] {
    std::array<std::vector<const Metric*>, std::size(kSections)> rows;
    for (size_t i = 0; i < rows.size(); i++) {
      for (const Metric& metric : metric_table()) {
        if (metric.section == kSections[i].name) rows[i].push_back(&metric);
      }
    }
    return rows;
  }();
  return all[index];
}

}  // namespace

InfoSections info_sections(std::span<const std::string_view> names) {
  InfoSections sections = names.empty() ? info_section::kDefault : 0;
  for (const std::string_view name : names) sections |= sections_named(name);
  return sections;
}

std::string info_text(const ServerStats& stats, InfoSections sections) {
  constexpr size_t kUsualBytes = 8000;
  std::string text;
  text.reserve(kUsualBytes);
  if (!stats.failover) sections &= ~info_section::kFailover;
  for (size_t i = 0; i < std::size(kSections); i++) {
    const Section& section = kSections[i];
    if ((sections & section.bit) == 0) continue;
    text.append(text.empty() ? "# " : "\r\n# ").append(section.name).append("\r\n");
    for (const Metric* metric : rows_of_section(i))
      append_info_line(text, *metric, metric->get(stats));
    if (section.lines != nullptr) text += section.lines(stats);
  }
  return text;
}

std::string fixed_point_text(double value, int digits) {
  char text[400];  // the largest double has 309 digits before the point
  const std::optional<uint64_t> units = fixed_point_units(value, digits);
  if (!units)
    return {text, std::to_chars(text, std::end(text), value, std::chars_format::fixed, digits).ptr};
  char* first = std::end(text);
  uint64_t left = *units;
  for (int place = 0; place <= digits || left > 0; place++, left /= 10) {
    if (place == digits) *--first = '.';
    *--first = static_cast<char>('0' + left % 10);
  }
  return {first, std::end(text)};
}

std::string human_bytes(uint64_t bytes) {
  constexpr const char* kUnits[] = {"K", "M", "G", "T", "P"};
  if (bytes < 1024) return std::to_string(bytes) + "B";
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024 && unit + 1 < std::size(kUnits); unit++) value /= 1024;
  return fixed_point_text(value, 2) + kUnits[unit];
}

}  // namespace cobnut
