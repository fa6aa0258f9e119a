// What a master knows about a replica, from the REPLCONF commands that it sends before PSYNC. The
// master picks the snapshot format by it. A wrong format closes the link, or even ends the
// replica's process.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "rdb/writer.h"

namespace cobnut::replication {

// The reply to the PSYNC of a Cobnut replica ends with one of these words. The word says whose
// JSON commands the stream may hold, since replicas pass those commands on.
constexpr Bytes kRedisMake = "redis", kValkeyMake = "valkey";

struct ReplicaPeer {
  enum class Kind : uint8_t {
    kCobnut,
    kValkey,   // Valkey 9 or newer
    kRedis88,  // Redis 8.8 or newer, if repl-xnack-replicas names the replica
    kRedis,    // a Redis that has TTLs of hash fields
    kOlder,    // an older server, or one that does not announce what it supports
    kTool,     // no server, but a tool such as redis-cli --rdb, which gets the same file as SAVE
  };

  int port = 0;                  // From listening-port. 0 means unknown.
  std::string address;           // From ip-address. If empty, the socket's address is used.
  std::string user = "default";  // The ACL user that the replica has logged in as.
  std::string node_id;           // Only Valkey 9 in a cluster sends its node id.
  Kind kind = Kind::kOlder;
  bool says_version = false;
  listpack::Backlen backlen_of_version = listpack::Backlen::kWide;
  bool knows_eof = false;        // The replica accepts a snapshot that ends with an EOF mark.
  bool knows_continue = false;   // The replica accepts a new replication id in +CONTINUE.
  bool wants_data_only = false;  // It wants a snapshot but no stream, as redis-cli --rdb does.
  // A replica that sends rdb-filter-only gets only the kinds of data that it names. redis-cli
  // --replica names none.
  bool filters = false, wants_functions = true;
  // The master sets the next two fields itself.
  Bytes make_of_stream = kRedisMake;
  rdb::Losses refused_losses = 0;  // The peer is refused rather than get a copy that lacks these.

  // Applies the arguments of a REPLCONF, which are pairs of an option and its value. Returns the
  // error reply, or an empty string. ACK and GETACK count as unknown, since the link handles them.
  std::string say(std::span<const Bytes> argv);

  // Whether the replica has sent nothing that identifies its kind.
  bool is_unknown() const { return kind == Kind::kOlder && !says_version; }
  // Whether the replica supports HPEXPIREAT and HPERSIST.
  bool knows_field_deadlines() const { return kind < Kind::kOlder; }
  std::string end_of_psync_reply() const;
  rdb::Deadlines deadlines() const;
  // Returns nothing for a Redis of an unknown version, and for a tool that fetches a file.
  std::optional<listpack::Backlen> backlen() const;
  Bytes header() const;  // Returns the first bytes of its snapshot, as FileForm::header.

 private:
  std::string say_one(Bytes name, Bytes value);
};

}  // namespace cobnut::replication
