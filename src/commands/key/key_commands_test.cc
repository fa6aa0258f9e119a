// Keys, times to live, walks and databases. The steps were recorded from redis-server 7.0.15
// (tests/differ/record.py).
#include <doctest/doctest.h>

#include "commands/testing/test_server.h"
#include "keyspace/upkeep.h"

namespace cobnut::testing {
namespace {

constexpr Step kKeys[] = {
    // DEL, EXISTS, TOUCH, TYPE
    {"mset a 1 b 2 c 3", "+OK"},
    {"del a a nope", ":1"},
    {"exists a b b c nope", ":3"},
    {"touch b c nope b", ":3"},
    {"type b", "+string"},
    {"type nope", "+none"},
    {"unlink b b", ":1"},
    {"unlink nope", ":0"},
    {"exists b", ":0"},
    {"del", "-ERR wrong number of arguments for 'del' command"},
    {"type", "-ERR wrong number of arguments for 'type' command"},
    // RENAME
    {"set a v ex 1000", "+OK"},
    {"rename a b", "+OK"},
    {"ttl b", ":1000"},
    {"get b", "\"v\""},
    {"rename a b", "-ERR no such key"},
    {"rename nope nope", "-ERR no such key"},
    {"rename b b", "+OK"},
    {"renamenx b b", ":0"},
    {"set c w", "+OK"},
    {"renamenx b c", ":0"},
    {"renamenx b d", ":1"},
    {"ttl d", ":1000"},
    {"rename c d", "+OK"},
    {"get d", "\"w\""},
    {"ttl d", ":-1"},
    {"renamenx nope d", "-ERR no such key"},
    {"rename d", "-ERR wrong number of arguments for 'rename' command"},
    {"set i 5", "+OK"},
    {"rename i j", "+OK"},
    {"object encoding j", "\"int\""},
    // COPY
    {"set a v ex 1000", "+OK"},
    {"copy a b", ":1"},
    {"ttl b", ":1000"},
    {"copy a b", ":0"},
    {"set a w", "+OK"},
    {"copy a b replace", ":1"},
    {"get b", "\"w\""},
    {"ttl b", ":-1"},
    {"copy a a", "-ERR source and destination objects are the same"},
    {"copy a a replace", "-ERR source and destination objects are the same"},
    {"copy a a db 0", "-ERR source and destination objects are the same"},
    {"copy a a db 1", ":1"},
    {"copy a a db 1", ":0"},
    {"copy a a DB 1 REPLACE", ":1"},
    {"copy a b db 16", "-ERR DB index is out of range"},
    {"copy a b db -1", "-ERR DB index is out of range"},
    {"copy a b db x", "-ERR value is not an integer or out of range"},
    {"copy a b db 99999999999",
     "-ERR value is out of range, value must between -2147483648 and 2147483647"},
    {"copy a b db", "-ERR syntax error"},
    {"copy a b foo", "-ERR syntax error"},
    {"copy nope b", ":0"},
    {"copy nope b db 3 replace", ":0"},
    // MOVE
    {"set m v ex 1000", "+OK"},
    {"move m 2", ":1"},
    {"exists m", ":0"},
    {"move m 2", ":0"},
    {"move nope 2", ":0"},
    {"set m w", "+OK"},
    {"move m 2", ":0"},
    {"move m 0", "-ERR source and destination objects are the same"},
    {"move m 16", "-ERR DB index is out of range"},
    {"move m -1", "-ERR DB index is out of range"},
    {"move m x", "-ERR value is not an integer or out of range"},
    {"move m 4294967296",
     "-ERR value is out of range, value must between -2147483648 and 2147483647"},
    // expiry
    {"set e v", "+OK"},
    {"ttl e", ":-1"},
    {"pttl e", ":-1"},
    {"expiretime e", ":-1"},
    {"ttl nope", ":-2"},
    {"pttl nope", ":-2"},
    {"expiretime nope", ":-2"},
    {"pexpiretime nope", ":-2"},
    {"persist e", ":0"},
    {"expire e 100", ":1"},
    {"ttl e", ":100"},
    {"expire e 200 NX", ":0"},
    {"expire e 200 xx", ":1"},
    {"ttl e", ":200"},
    {"expire e 100 gt", ":0"},
    {"expire e 300 gt", ":1"},
    {"ttl e", ":300"},
    {"expire e 400 LT", ":0"},
    {"expire e 50 lt", ":1"},
    {"ttl e", ":50"},
    {"expire e 60 XX GT", ":1"},
    {"expire e 10 XX LT XX", ":1"},
    {"persist e", ":1"},
    {"persist e", ":0"},
    {"expire e 10 gt", ":0"},
    {"expire e 10 xx", ":0"},
    {"expire e 1000 lt", ":1"},
    {"ttl e", ":1000"},
    {"expire e 10 nx xx", "-ERR NX and XX, GT or LT options at the same time are not compatible"},
    {"expire e 10 nx gt", "-ERR NX and XX, GT or LT options at the same time are not compatible"},
    {"expire e 10 nx lt", "-ERR NX and XX, GT or LT options at the same time are not compatible"},
    {"expire e 10 gt lt", "-ERR GT and LT options at the same time are not compatible"},
    {"expire e 10 foo", "-ERR Unsupported option foo"},
    {"expire e x foo", "-ERR Unsupported option foo"},
    {"expire e x", "-ERR value is not an integer or out of range"},
    {"expire e 1.5", "-ERR value is not an integer or out of range"},
    {"expire nope 10", ":0"},
    {"expire nope x", "-ERR value is not an integer or out of range"},
    {"expire nope 10 foo", "-ERR Unsupported option foo"},
    {"expire e 9223372036854775807", "-ERR invalid expire time in 'expire' command"},
    {"expire e -9223372036854775808", "-ERR invalid expire time in 'expire' command"},
    {"expire e 9223372036854775", "-ERR invalid expire time in 'expire' command"},
    {"pexpire e 9223372036854775807", "-ERR invalid expire time in 'pexpire' command"},
    {"pexpireat e 9223372036854775807", ":1"},
    {"pexpiretime e", ":9223372036854775807"},
    {"expiretime e", ":9223372036854776"},
    {"expireat e 9223372036854775807", "-ERR invalid expire time in 'expireat' command"},
    {"expireat e 9223372036854775", ":1"},
    {"pexpiretime e", ":9223372036854775000"},
    {"expireat e 33177117420", ":1"},
    {"expiretime e", ":33177117420"},
    {"pexpireat e 33177117420499", ":1"},
    {"expiretime e", ":33177117420"},
    {"pexpireat e 33177117420500", ":1"},
    {"expiretime e", ":33177117421"},
    {"pexpiretime e", ":33177117420500"},
    {"expire e 0 gt", ":0"},
    {"exists e", ":1"},
    {"expire e -5 lt", ":1"},
    {"exists e", ":0"},
    {"set e v", "+OK"},
    {"expire e -1", ":1"},
    {"exists e", ":0"},
    {"set e v", "+OK"},
    {"pexpireat e 0", ":1"},
    {"exists e", ":0"},
    {"set e v", "+OK"},
    {"expireat e 1", ":1"},
    {"get e", "nil"},
    {"expire e", "-ERR wrong number of arguments for 'expire' command"},
    // OBJECT
    {"set o 5", "+OK"},
    {"object encoding o", "\"int\""},
    {"object refcount o", ":2147483647"},
    {"set o 9999", "+OK"},
    {"object refcount o", ":2147483647"},
    {"set o 10000", "+OK"},
    {"object refcount o", ":1"},
    {"set o -1", "+OK"},
    {"object refcount o", ":1"},
    {"set o v", "+OK"},
    {"object refcount o", ":1"},
    {"object freq o",
     "-ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that "
     "when switching between policies at runtime LRU and LFU data will take some time to adjust."},
    {"object idletime o", ":0"},
    {"object freq nope", "nil"},
    {"object encoding nope", "nil"},
    {"object refcount nope", "nil"},
    {"object idletime nope", "nil"},
    {"object", "-ERR wrong number of arguments for 'object' command"},
    {"object foo", "-ERR unknown subcommand 'foo'. Try OBJECT HELP."},
    {"object foo o", "-ERR unknown subcommand 'foo'. Try OBJECT HELP."},
    {"object encoding", "-ERR wrong number of arguments for 'object|encoding' command"},
    {"object encoding o p", "-ERR wrong number of arguments for 'object|encoding' command"},
    {"object help me", "-ERR wrong number of arguments for 'object|help' command"},
    // databases and walks
    {"flushall", "+OK"},
    {"dbsize", ":0"},
    {"keys *", "[]"},
    {"randomkey", "nil"},
    {"scan 0", "[\"0\", []]"},
    {"set only v", "+OK"},
    {"keys *", "[\"only\"]"},
    {"keys o[m-o]ly", "[\"only\"]"},
    {"keys O*", "[]"},
    {"keys x", "[]"},
    {"randomkey", "\"only\""},
    {"dbsize", ":1"},
    {"scan 0", "[\"0\", [\"only\"]]"},
    {"scan 0 match only count 5 type string", "[\"0\", [\"only\"]]"},
    {"scan 0 match x", "[\"0\", []]"},
    {"scan 0 type list", "[\"0\", []]"},
    {"scan 0 type nosuch", "-ERR unknown type name 'nosuch'"},
    {"scan 0 type \"\"", "-ERR unknown type name ''"},
    {"scan 0 TYPE STRING", "[\"0\", [\"only\"]]"},
    {"scan \" 0\"", "[\"0\", [\"only\"]]"},
    {"scan +0", "[\"0\", [\"only\"]]"},
    {"scan 0 count 0", "-ERR syntax error"},
    {"scan 0 count -1", "-ERR syntax error"},
    {"scan 0 count x", "-ERR value is not an integer or out of range"},
    {"scan 0 count", "-ERR syntax error"},
    {"scan 0 match", "-ERR syntax error"},
    {"scan 0 foo bar", "-ERR syntax error"},
    {"scan 0 match * foo", "-ERR syntax error"},
    {"scan x", "-ERR invalid cursor"},
    {"scan 0x", "-ERR invalid cursor"},
    {"scan \"\"", "-ERR invalid cursor"},
    {"scan -1", "-ERR invalid cursor"},
    {"scan \"0x\\x00\"", "-ERR invalid cursor"},
    {"scan 18446744073709551616", "-ERR invalid cursor"},
    {"scan", "-ERR wrong number of arguments for 'scan' command"},
    {"set \"\" empty", "+OK"},
    {"keys \"\"", "[\"\"]"},
    {"keys **", "[\"only\"]"},
    {"del \"\"", ":1"},
    {"swapdb 0 1", "+OK"},
    {"dbsize", ":0"},
    {"swapdb 1 0", "+OK"},
    {"dbsize", ":1"},
    {"swapdb 0 0", "+OK"},
    {"swapdb 0 16", "-ERR DB index is out of range"},
    {"swapdb 16 x", "-ERR invalid second DB index"},
    {"swapdb x 0", "-ERR invalid first DB index"},
    {"swapdb 0 x", "-ERR invalid second DB index"},
    {"swapdb -1 0", "-ERR DB index is out of range"},
    {"swapdb 99999999999 0", "-ERR invalid first DB index"},
    {"swapdb 0", "-ERR wrong number of arguments for 'swapdb' command"},
    {"flushdb foo", "-ERR syntax error"},
    {"flushdb async sync", "-ERR syntax error"},
    {"flushdb ASYNC", "+OK"},
    {"dbsize", ":0"},
    {"flushall SYNC", "+OK"},
    {"flushall foo", "-ERR syntax error"},
    {"keys", "-ERR wrong number of arguments for 'keys' command"},
};

TEST_CASE("keys and databases, as Redis") {
  TestServer server;
  replay(server, kKeys);
}

}  // namespace
// The cursor and the names of a SCAN's reply.
std::pair<std::string, size_t> scanned(const std::string& reply) {
  const size_t end = reply.find('"', 2);
  return {reply.substr(2, end - 2),
          static_cast<size_t>(std::count(reply.begin(), reply.end(), 'k'))};
}

TEST_CASE("scan: a small database takes one call, however many shards there are") {
  TestServer server(512);
  CHECK(server.run("scan 0") == "[\"0\", []]");
  server.run("select 1");
  for (int i = 0; i < 1000; i++) server.run("set other" + std::to_string(i) + " v");
  server.run("select 9");
  for (int i = 0; i < 9; i++) server.run("set k" + std::to_string(i) + " v");
  // A call ends early when its millisecond is over, as on a machine that does something else
  // meanwhile. One of many has its time.
  const auto finds_all_at_once = [&](const std::string& scan) {
    constexpr int kTries = 200;
    for (int i = 0; i < kTries; i++) {
      if (scanned(server.run(scan)) == std::pair<std::string, size_t>("0", 9)) return true;
    }
    return false;
  };
  CHECK(finds_all_at_once("scan 0"));
  CHECK(finds_all_at_once("scan 0 count 100000"));
}

TEST_CASE("scan: a command that asks for no more than it needs holds few shards") {
  TestServer server(64);
  for (int i = 0; i < 6400; i++) server.run("set k" + std::to_string(i) + " v");
  const CommandSpec* scan = command_table().resolve(std::vector<Bytes>{"scan"});
  ShardSet wanted(server.server.shards);
  const std::vector<Bytes> argv = {"scan", "0", "count", "150"};
  scan->shards(server.server, Args(argv), wanted);
  scan->useful_shards(server.server, 0, false, Args(argv), wanted);
  int held = 0;
  for (size_t i = 0; i < server.server.shards.size(); i++) held += wanted.has(i) ? 1 : 0;
  CHECK(held >= 2);
  CHECK(held <= 5);  // about 100 keys in each
}

TEST_CASE("keys: a time to live in the past counts as an expiry") {
  TestServer server;
  server.run("set k v");
  server.run("expire k -1");
  uint64_t expired = 0;
  for (const Shard* shard : server.server.shards) expired += shard->keyspace.stats().expired.get();
  CHECK(expired == 1);
}

TEST_CASE("keys: a target that stays is no longer idle") {
  for (const char* line : {"copy source target", "renamenx source target", "move target 1"}) {
    CAPTURE(line);
    TestServer s;
    s.run("set source v");
    const std::string restore = "restore target 0 " + s.run("dump source") + " idletime 50";
    s.run(restore);
    s.run("select 1");
    s.run(restore);
    const int db = line[0] == 'm' ? 1 : 0;
    s.client.db = 0;
    CHECK(s.run(line) == ":0");
    s.client.db = db;
    CHECK(s.run("object idletime target") == ":0");
  }
}

TEST_CASE("keys: a value counts on when the database that it was moved out of is empty") {
  TestServer s;
  std::string members;
  for (int i = 0; i < 5000; i++) members += " member:" + std::to_string(i);
  s.run("sadd s first");
  s.run("sadd s" + members);
  const auto used = [&] {
    size_t bytes = 0;
    for (const Shard* shard : s.server.shards) bytes += shard->keyspace.entry_bytes();
    return bytes;
  };
  const size_t before = used();
  CHECK(s.run("move s 1") == ":1");
  for (Shard* shard : s.server.shards) shard->keyspace.upkeep().run(1000);
  CHECK(used() >= before * 9 / 10);
}

}  // namespace cobnut::testing
