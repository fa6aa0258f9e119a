// What kind of server a replica is, by what it says of itself in REPLCONF before it asks for the
// data. A wrong form of the snapshot closes the link, or even ends the replica's process.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/bytes.h"
#include "rdb/writer.h"
#include "server_state/extended_streams.h"
#include "server_state/module_keys.h"

namespace cobnut::replication {

// A Cobnut replica with this `capa` has JSON and Bloom filters. The reply to its PSYNC ends with
// the make of server whose JSON commands the stream may hold, since replicas pass those on.
constexpr Bytes kModulesCapability = "cobnut-modules";
constexpr Bytes kRedisMake = "redis", kValkeyMake = "valkey";
// A Cobnut replica with this one runs the commands under Converter::kStreamMark.
constexpr Bytes kStreamsCapability = "cobnut-streams";

struct ReplicaPeer {
  enum class Kind : uint8_t {
    kCobnut,
    kValkey,   // 9 or newer
    kRedis88,  // or newer, as repl-xnack-replicas says
    kRedis,    // with field TTLs
    kOlder,    // or one that does not say what it knows
  };

  int port = 0;                  // listening-port; 0: unknown
  std::string address;           // ip-address; empty: that of its socket
  std::string user = "default";  // the user that it has logged in as
  std::string node_id;           // only Valkey 9 in a cluster tells it
  Kind kind = Kind::kOlder;
  bool says_version = false;
  bool knows_modules = false;
  bool knows_stream_mark = false;
  bool knows_eof = false;        // the end of a snapshot whose length is not known before
  bool knows_continue = false;   // it accepts a new id in +CONTINUE
  bool wants_data_only = false;  // and no stream after it: redis-cli --rdb
  // With a filter it gets only the named kinds of data. redis-cli --replica wants nothing at all.
  bool filters = false, wants_functions = true;
  // The master sets these three.
  Bytes make_of_stream = kRedisMake;
  const ModuleKeys* module_keys = nullptr;
  const ExtendedStreams* extended_streams = nullptr;

  // The arguments of a REPLCONF: names and values in turn, each of which is kept. Returns the error
  // that it gets, or nothing. ACK and GETACK belong to the link, and are no names here.
  std::string say(std::span<const Bytes> argv);

  // Whether it has said nothing that tells its kind.
  bool is_unknown() const { return kind == Kind::kOlder && !says_version; }
  // Whether it knows HPEXPIREAT and HPERSIST.
  bool knows_field_deadlines() const { return kind != Kind::kOlder; }
  bool is_older_cobnut() const { return kind == Kind::kCobnut && !knows_modules; }
  bool would_lose_keys() const {  // I38
    return is_older_cobnut() && module_keys != nullptr && module_keys->were_made();
  }
  std::string end_of_psync_reply() const;
  rdb::Deadlines deadlines() const;
  Bytes header() const;  // what its snapshot begins with

 private:
  std::string say_one(Bytes name, Bytes value);
};

}  // namespace cobnut::replication
