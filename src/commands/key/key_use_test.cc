// What OBJECT IDLETIME and OBJECT FREQ tell after a write. The answers are those of valkey-server
// 8.0.1.
#include <doctest/doctest.h>

#include <string>

#include "commands/testing/test_server.h"
#include "keyspace/scopes.h"

namespace cobnut::testing {
namespace {

struct Change {
  const char* setup;  // makes k
  const char* change;
};

// Makes k as `setup` does, with a past.
void make_used(TestServer& server, const std::string& setup, const std::string& past) {
  server.run("del k");
  server.run(setup);
  const std::string dump = server.run("dump k");
  server.run("del k");
  REQUIRE_EQ(server.run("restore k 0 " + dump + " " + past), "+OK");
}

void run_untouched(TestServer& server, std::string_view request) {
  ModeScope untouched(Keyspace::kNoTouch);
  for (Shard* shard : server.server.shards) untouched.add(shard->keyspace);
  server.run(request);
}

const std::string kLong(3000, 'x');

TEST_CASE("a client with NO-TOUCH writes to a key, and the key stays idle") {
  const std::string set_long = "set k " + kLong, append_long = "append k " + kLong;
  const Change changes[] = {
      {"set k value", "set k other"},
      {"set k value", "set k a-value-that-needs-another-block-than-the-one-before"},
      {"set k value", set_long.c_str()},
      {"set k value", "set k other ex 100"},
      {"set k value", "append k x"},
      {"set k value", append_long.c_str()},
      {"set k 20000", "append k x"},
      {"set k 20000", "incr k"},
      {"set k value", "setrange k 0 x"},
      {"rpush k a", "rpush k b"},
      {"sadd k a", "sadd k b"},
      {"sadd k 1", "sadd k b"},
      {"zadd k 1 a", "zadd k 2 b"},
      {"hset k f v", "hset k g v"},
      {"sadd k a", "sunionstore k other"},
  };
  TestServer server;
  server.run("sadd other a b c");
  for (const Change& change : changes) {
    INFO(std::string(change.setup), ", ", std::string(change.change).substr(0, 60));
    make_used(server, change.setup, "idletime 500");
    run_untouched(server, change.change);
    CHECK_EQ(server.run("object idletime k"), ":500");
    server.run(change.change);
    CHECK_EQ(server.run("object idletime k"), ":0");
  }
}

TEST_CASE("a key that is replaced as a whole counts as new") {
  TestServer server;
  server.run("set source v");
  server.run("rpush list a b");
  const std::string restore = "restore k 0 " + server.run("dump source") + " replace";
  const std::string changes[] = {restore, "copy source k replace", "copy list k replace",
                                 "rename source k"};
  for (const std::string& change : changes) {
    INFO(change);
    server.run("set source v");
    server.run("config set maxmemory-policy allkeys-lfu lfu-log-factor 0");
    make_used(server, "set k value", "freq 200");
    server.run(change);
    CHECK_EQ(server.run("object freq k"), ":5");

    server.run("set source v");
    server.run("config set maxmemory-policy allkeys-lru");
    make_used(server, "set k value", "idletime 500");
    run_untouched(server, change);
    CHECK_EQ(server.run("object idletime k"), ":0");
  }
  server.run("config set maxmemory-policy allkeys-lfu");
  server.run(restore + " freq 200");
  CHECK_EQ(server.run("object freq k"), ":200");
  server.run(restore + " idletime 500");
  CHECK_EQ(server.run("object freq k"), ":5");
}

TEST_CASE("a result that is stored over a key counts as a use of the key") {
  TestServer server;
  server.run("config set maxmemory-policy allkeys-lfu lfu-log-factor 0");
  server.run("sadd set a b");
  server.run("zadd zset 1 a");
  for (const char* change : {"sort set alpha store k", "sunionstore k set", "sinterstore k set",
                             "sdiffstore k set", "zunionstore k 1 zset"}) {
    INFO(std::string(change));
    make_used(server, "set k value", "freq 100");
    server.run(change);
    CHECK_EQ(server.run("object freq k"), ":101");
  }
}

}  // namespace
}  // namespace cobnut::testing
