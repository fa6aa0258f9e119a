// What the console reads from the INFO of a node. The node may also be a Redis or a Valkey, so any
// field may be absent. Any thread, no state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::http {

constexpr Bytes kReportCommand[] = {"INFO",        "server", "clients",    "memory",  "stats",
                                    "replication", "cpu",    "errorstats", "cluster", "keyspace"};

struct NodeReport {
  static constexpr size_t kTextBytesMax = 64, kErrorCodesMax = 128;

  std::string version;  // such as "Cobnut 0.5.0"; empty: the text was no INFO
  std::string run_id;
  uint64_t time_us = 0;  // by the node's clock
  uint64_t keys = 0, memory_bytes = 0, maxmemory = 0, clients = 0;
  uint64_t replicas_missing = 0, slot_migrations = 0;
  uint64_t settings_digests = 0;  // settings/digests.h; 0: it does not say
  bool serves = true, lacks_master_link = false;
  std::optional<int64_t> console_port;  // 0: it has no console; nothing: it does not say
  std::string console_ip;

  // Counters since the start.
  uint64_t commands = 0;
  double cpu_s = 0;
  std::map<std::string, uint64_t> errors;  // by code, without redirects
};
NodeReport parse_node_report(Bytes info);

struct NodeLoad {
  float commands_per_s = 0, errors_per_s = 0, cores = 0;
  std::string commonest_error;
};
// The console's `own_commands` are not counted. Nothing: the reports cannot be compared, because
// the node has restarted, or its counters or its clock went back.
std::optional<NodeLoad> load_between(const NodeReport& before, const NodeReport& after,
                                     uint64_t own_commands);

}  // namespace cobnut::http
