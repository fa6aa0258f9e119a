#include "replication/master/replica_peer.h"

#include <doctest/doctest.h>

#include <vector>

namespace cobnut::replication {
namespace {

using Kind = ReplicaPeer::Kind;

std::string say(ReplicaPeer& peer, const std::vector<Bytes>& argv) { return peer.say(argv); }

TEST_CASE("peer: the kind of a replica, by what it says") {
  struct Case {
    std::vector<Bytes> says;
    Kind kind;
    Bytes header;
  };
  const Case rows[] = {
      {{}, Kind::kOlder, "REDIS0010"},
      {{"capa", "eof", "capa", "psync2"}, Kind::kOlder, "REDIS0010"},
      {{"capa", "eof", "version", "8.1.0"}, Kind::kOlder, "REDIS0010"},
      {{"version", "9.1.0"}, Kind::kValkey, "VALKEY080"},
      {{"version", "10.0.0", "capa", "dual-channel"}, Kind::kValkey, "VALKEY080"},
      {{"capa", "rdb-channel-repl"}, Kind::kRedis, "REDIS0010"},
      {{"capa", "cobnut", "version", "9.1.0", "capa", "rdb-channel-repl"},
       Kind::kCobnut,
       "REDIS0012"},
      {{"version", "9.1.0", "capa", "cobnut"}, Kind::kCobnut, "REDIS0012"},
  };
  for (const Case& row : rows) {
    ReplicaPeer peer;
    CHECK(say(peer, row.says).empty());
    CHECK(peer.kind == row.kind);
    CHECK(peer.header() == row.header);
    CHECK(peer.knows_field_deadlines() == (row.kind != Kind::kOlder));
  }
}

TEST_CASE("peer: what it keeps, and what it refuses") {
  ReplicaPeer peer;
  CHECK(say(peer, {"listening-port", "7001", "IP-ADDRESS", "10.0.0.1"}).empty());
  CHECK(say(peer, {"capa", "eof", "capa", "psync2", "rdb-only", "1"}).empty());
  CHECK(peer.port == 7001);
  CHECK(peer.address == "10.0.0.1");
  CHECK(peer.knows_eof);
  CHECK(peer.knows_continue);
  CHECK(peer.wants_data_only);
  CHECK(!peer.filters);
  CHECK(say(peer, {"rdb-filter-only", ""}).empty());
  CHECK(peer.filters);
  CHECK(!peer.wants_functions);
  CHECK(say(peer, {"capa"}) == "ERR syntax error");
  CHECK(say(peer, {"listening-port", "none"}) == "ERR value is not an integer or out of range");
  CHECK(say(peer, {"colour", "red"}) == "ERR Unrecognized REPLCONF option: colour");
}

TEST_CASE("peer: only a Cobnut replica is told whose JSON commands the stream holds") {
  ReplicaPeer peer{.make_of_stream = kValkeyMake};
  CHECK(say(peer, {"capa", "psync2", "version", "9.1.0"}).empty());
  CHECK(peer.end_of_psync_reply() == "\r\n");
  CHECK(say(peer, {"capa", "cobnut", "capa", "cobnut-modules"}).empty());
  CHECK(peer.end_of_psync_reply() == " valkey\r\n");
}

}  // namespace
}  // namespace cobnut::replication
