#include "http/cluster/node_report.h"

#include <algorithm>
#include <utility>

#include "base/numbers.h"

namespace cobnut::http {
namespace {

// The 7 of "keys=7,expires=0".
uint64_t first_number_in(Bytes pairs) {
  const Bytes pair = pairs.substr(0, pairs.find(','));
  return parse_uint(pair.substr(pair.find('=') + 1)).value_or(0);
}

void read_error_count(Bytes code, Bytes value, NodeReport& report) {
  if (code != "MOVED" && code != "ASK" && report.errors.size() < NodeReport::kErrorCodesMax)
    report.errors[std::string(code)] = first_number_in(value);
}

void read_report_field(Bytes name, Bytes value, NodeReport& report) {
  static constexpr std::pair<Bytes, uint64_t NodeReport::*> kNumbers[] = {
      {"server_time_usec", &NodeReport::time_us},
      {"used_memory", &NodeReport::memory_bytes},
      {"maxmemory", &NodeReport::maxmemory},
      {"connected_clients", &NodeReport::clients},
      {"total_commands_processed", &NodeReport::commands},
      {"settings_digests", &NodeReport::settings_digests},
      {"cluster_backups_missing", &NodeReport::replicas_missing},
      {"cluster_moves_active", &NodeReport::slot_migrations}};
  // All three report a redis_version first, so the last of these fields names the program.
  static constexpr std::pair<Bytes, Bytes> kPrograms[] = {
      {"redis_version", "Redis "}, {"valkey_version", "Valkey "}, {"cobnut_version", "Cobnut "}};
  constexpr Bytes kErrorField = "errorstat_";
  for (const auto& [field, member] : kNumbers) {
    if (name == field) report.*member = parse_uint(value).value_or(0);
  }
  for (const auto& [field, program] : kPrograms) {
    if (name == field) report.version.assign(program).append(value);
  }
  if (name == "run_id") report.run_id = value;
  if (name == "cluster_serving") report.serves = value != "0";
  if (name == "master_link_status") report.lacks_master_link = value != "up";
  if (name == "cobnut_console_port") report.console_port = parse_int(value);
  if (name == "cobnut_console_ip") report.console_ip = value;
  if (name == "used_cpu_sys" || name == "used_cpu_user")
    report.cpu_s += parse_double(value).value_or(0);
  if (name.starts_with("db") && value.starts_with("keys=")) report.keys += first_number_in(value);
  if (name.starts_with(kErrorField))
    read_error_count(name.substr(kErrorField.size()), value, report);
}

}  // namespace

NodeReport parse_node_report(Bytes info) {
  NodeReport report;
  while (!info.empty()) {
    const Bytes line = info.substr(0, info.find('\r'));
    info.remove_prefix(std::min(line.size() + 2, info.size()));
    const size_t colon = line.find(':');
    if (colon > NodeReport::kTextBytesMax) continue;
    read_report_field(line.substr(0, colon), line.substr(colon + 1, NodeReport::kTextBytesMax),
                      report);
  }
  return report;
}

std::optional<NodeLoad> load_between(const NodeReport& before, const NodeReport& after,
                                     uint64_t own_commands) {
  if (after.run_id != before.run_id || after.time_us <= before.time_us ||
      after.commands < before.commands) {
    return std::nullopt;
  }
  const double seconds = ratio(after.time_us - before.time_us, 1'000'000);
  const auto rate = [seconds](uint64_t count) {
    return static_cast<float>(static_cast<double>(count) / seconds);
  };
  NodeLoad load;
  load.commands_per_s = rate(beyond(after.commands - before.commands, own_commands));
  load.cores = static_cast<float>(std::max(after.cpu_s - before.cpu_s, 0.0) / seconds);
  uint64_t most = 0;
  for (const auto& [code, count] : after.errors) {
    const auto earlier = before.errors.find(code);
    const uint64_t added = beyond(count, earlier == before.errors.end() ? 0 : earlier->second);
    load.errors_per_s += rate(added);
    if (added > most) load.commonest_error = code;
    most = std::max(most, added);
  }
  return load;
}

}  // namespace cobnut::http
