// What kind of server a replica is, by what it says of itself in REPLCONF before it asks for the
// data. A wrong form of the snapshot closes the link, or even ends the replica's process.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/bytes.h"
#include "rdb/writer.h"
#include "server_state/feature_table.h"
#include "server_state/feature_use.h"

namespace cobnut::replication {

// If a replica has announced JSON, the reply to its PSYNC ends with one of these words. The word
// says whose JSON commands the stream may hold, since replicas pass those commands on.
constexpr Bytes kRedisMake = "redis", kValkeyMake = "valkey";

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
  FeatureSet announced = 0;      // The features whose capabilities the replica has sent.
  bool knows_eof = false;        // the end of a snapshot whose length is not known before
  bool knows_continue = false;   // it accepts a new id in +CONTINUE
  bool wants_data_only = false;  // and no stream after it: redis-cli --rdb
  // With a filter it gets only the named kinds of data. redis-cli --replica wants nothing at all.
  bool filters = false, wants_functions = true;
  // The master sets these two.
  Bytes make_of_stream = kRedisMake;
  const FeatureUse* features = nullptr;

  // The arguments of a REPLCONF: names and values in turn, each of which is kept. Returns the error
  // that it gets, or nothing. ACK and GETACK belong to the link, and are no names here.
  std::string say(std::span<const Bytes> argv);

  // Whether it has said nothing that tells its kind.
  bool is_unknown() const { return kind == Kind::kOlder && !says_version; }
  // Whether it knows HPEXPIREAT and HPERSIST.
  bool knows_field_deadlines() const { return kind != Kind::kOlder; }
  // Returns the features that the replica lacks, and that have no fallback. Only a Cobnut replica
  // can have any.
  FeatureSet blocked_features() const {
    return kind == Kind::kCobnut ? kFeatures.with_refusal() & ~announced : 0;
  }
  // Returns a blocked feature that is in use, or nullptr. The replica would lose its data (I38).
  const FeatureRow* lost_feature() const {
    return features == nullptr ? nullptr : kFeatures.oldest(blocked_features() & features->used());
  }
  // Returns the features that the replica gets as their fallbacks.
  FeatureSet fallbacks() const;
  std::string end_of_psync_reply() const;
  rdb::Deadlines deadlines() const;
  Bytes header() const;  // what its snapshot begins with

 private:
  std::string say_one(Bytes name, Bytes value);
};

}  // namespace cobnut::replication
