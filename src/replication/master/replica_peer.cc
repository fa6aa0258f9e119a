#include "replication/master/replica_peer.h"

#include <algorithm>
#include <optional>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::replication {
namespace {

constexpr int64_t kPortMax = 65535;
constexpr size_t kAddressMax = 255;  // bytes
constexpr int64_t kValkeyWithFieldDeadlines = 9;

}  // namespace

std::string ReplicaPeer::say(std::span<const Bytes> argv) {
  if (argv.size() % 2 != 0) return "ERR syntax error";
  for (size_t i = 0; i < argv.size(); i += 2) {
    if (std::string error = say_one(argv[i], argv[i + 1]); !error.empty()) return error;
  }
  return {};
}

std::string ReplicaPeer::say_one(Bytes name, Bytes value) {
  const auto is = [name](Bytes other) { return equal_ignore_case(name, other); };
  if (is("listening-port")) {
    const std::optional<int64_t> number = parse_int(value);
    if (!number || *number < 0 || *number > kPortMax)
      return "ERR value is not an integer or out of range";
    port = static_cast<int>(*number);
  } else if (is("ip-address")) {
    if (value.size() > kAddressMax)
      return formatted("ERR REPLCONF ip-address provided by replica instance is too long: {} bytes",
                       value.size());
    address = value;
  } else if (is("capa")) {
    // Unknown capabilities are ignored, because the replica may be newer than this server.
    if (equal_ignore_case(value, "eof")) knows_eof = true;
    if (equal_ignore_case(value, "psync2")) knows_continue = true;
    if (equal_ignore_case(value, "cobnut")) kind = Kind::kCobnut;
    if (equal_ignore_case(value, "rdb-channel-repl")) kind = std::min(kind, Kind::kRedis);
  } else if (is("version")) {
    says_version = true;
    backlen_of_version = listpack::backlen_of_valkey(value);
    const std::optional<int64_t> major = parse_int(value.substr(0, value.find('.')));
    if (major.value_or(0) >= kValkeyWithFieldDeadlines) kind = std::min(kind, Kind::kValkey);
  } else if (is("set-cluster-node-id")) {
    constexpr size_t kNodeIdDigits = 40;
    if (value.size() != kNodeIdDigits) return "ERR Invalid node id";
    node_id = value;
  } else if (is("rdb-only")) {
    wants_data_only = value != "0";
  } else if (is("rdb-filter-only")) {
    filters = true;
    wants_functions = value.find("functions") != Bytes::npos;
  } else {
    return "ERR Unrecognized REPLCONF option: " + std::string(name);
  }
  return {};
}

std::string ReplicaPeer::end_of_psync_reply() const {
  return (kind == Kind::kCobnut ? " " + std::string(make_of_stream) : "") + "\r\n";
}

rdb::Deadlines ReplicaPeer::deadlines() const {
  switch (kind) {
    case Kind::kCobnut:
    case Kind::kTool:
      return rdb::Deadlines::kAll;
    case Kind::kValkey:
      return rdb::Deadlines::kValkeyFields;
    case Kind::kRedis88:
      return rdb::Deadlines::kRedis88;
    case Kind::kRedis:
      return rdb::Deadlines::kRedisFields;
    default:
      return rdb::Deadlines::kNone;
  }
}

std::optional<listpack::Backlen> ReplicaPeer::backlen() const {
  if (kind == Kind::kCobnut) return listpack::Backlen::kWide;
  if (kind == Kind::kRedis88) return listpack::Backlen::kNarrow;
  return says_version && kind != Kind::kTool ? std::optional(backlen_of_version) : std::nullopt;
}

Bytes ReplicaPeer::header() const {
  if (kind == Kind::kTool) return {};
  if (kind == Kind::kCobnut) return "REDIS0012";
  if (kind == Kind::kRedis88) return "REDIS0014";
  return kind == Kind::kValkey ? "VALKEY080" : "REDIS0010";
}

}  // namespace cobnut::replication
