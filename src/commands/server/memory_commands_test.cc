// MEMORY. The steps are what redis-server 7.0.15 answered (tests/differ/record.py), except sizes.
#include <doctest/doctest.h>

#include "base/numbers.h"
#include "commands/testing/test_server.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/testing/test_heap.h"

namespace cobnut::testing {
namespace {

constexpr Step kSteps[] = {
    {"MEMORY", "-ERR wrong number of arguments for 'memory' command"},
    {"MEMORY FOO", "-ERR unknown subcommand 'FOO'. Try MEMORY HELP."},
    {"MEMORY USAGE", "-ERR wrong number of arguments for 'memory|usage' command"},
    {"MEMORY USAGE nosuch", "nil"},
    {"SET a 1", "+OK"},
    {"MEMORY USAGE a SAMPLES", "-ERR syntax error"},
    {"MEMORY USAGE a SAMPLES x", "-ERR value is not an integer or out of range"},
    {"MEMORY USAGE a SAMPLES -1", "-ERR syntax error"},
    {"MEMORY USAGE a FOO 1", "-ERR syntax error"},
    {"MEMORY PURGE", "+OK"},
    {"MEMORY PURGE x", "-ERR wrong number of arguments for 'memory|purge' command"},
};

int64_t usage(TestServer& server, const std::string& key) {
  return *parse_int(std::string_view(server.run({"memory", "usage", key})).substr(1));
}

TEST_CASE("MEMORY answers as Redis") {
  TestServer server;
  replay(server, kSteps);
}

TEST_CASE("MEMORY USAGE is what a key really takes") {
  TestServer server;
  for (const size_t size : {1, 100, 2'000, 3'000, 100'000, 5'000'000}) {
    INFO(size);
    const size_t before = server.server.shards[0]->keyspace.entry_bytes();
    const std::string key = "{06S}" + std::to_string(size);  // hashes to slot 0
    REQUIRE_EQ(key_slot(key), 0u);
    server.run({"set", key, std::string(size, 'x')});
    const auto grown =
        static_cast<int64_t>(server.server.shards[0]->keyspace.entry_bytes() - before);
    CHECK(usage(server, key) >= grown);
    CHECK(usage(server, key) <= grown + 16);  // its place in the table
  }
  server.run({"set", std::string(5000, 'k'), "v"});
  CHECK(usage(server, std::string(5000, 'k')) > 5000);
  CHECK_EQ(server.run("memory usage {06S}1 samples 0 samples 5"),
           ":" + to_text(usage(server, "{06S}1")));
}

TEST_CASE("MEMORY STATS has Redis's fields, and one for each database with keys") {
  TestServer server;
  server.client.resp = 3;
  server.run("set a 1");
  server.run("select 3");
  server.run("mset b 1 c 2");
  for (Shard* shard : server.server.shards) shard->publish_all_memory();
  const std::string stats = server.run("memory stats");
  for (const char* field :
       {"\"peak.allocated\": :", "\"total.allocated\": :", "\"keys.count\": :3",
        "\"db.0\": {\"overhead.hashtable.main\": :", "\"db.3\": {", "\"dataset.percentage\": ,",
        "\"allocator-fragmentation.ratio\": ,", "\"fragmentation.bytes\": :", "\"lua.caches\": :",
        "\"functions.caches\": :0", "\"pool.held\": :", "\"metadata.percentage\": ,"}) {
    INFO(std::string(field), " in ", stats);
    CHECK(stats.find(field) != std::string::npos);
  }
  CHECK(stats.find("\"db.1\"") == std::string::npos);
  CHECK(stats.find("\"dataset.bytes\": :0,") == std::string::npos);
}

TEST_CASE("MEMORY CURVE has maps, doubles and nulls in RESP3") {
  TestServer server;
  for (const char* line : {"config set maxmemory 8mb", "set a 1", "mget a b", "hello 3"})
    server.run(line);
  const std::string reply = server.run("memory curve");
  INFO(reply);
  CHECK(reply.starts_with("[{\"bytes\""));
  CHECK(reply.find(",0.5}") != std::string::npos);
}

TEST_CASE("MEMORY DOCTOR and MALLOC-STATS report in words") {
  TestServer server;
  CHECK(server.run("memory doctor").find("so little data") != std::string::npos);
  for (int i = 0; i < 8; i++)
    server.run({"set", "k" + std::to_string(i), std::string(1'000'000, 'x')});
  for (Shard* shard : server.server.shards) shard->publish_all_memory();
  server.run("config set maxmemory 8mb");
  CHECK(server.run("memory doctor").find("Over 90 % of maxmemory") != std::string::npos);
  server.run("config set maxmemory 0");
  server.run("mset a 1 b 2 c 3");
  const std::string report = server.run("memory malloc-stats");
  INFO(report);
  CHECK(report.find("in blocks") != std::string::npos);
  CHECK(report.find("        32           11 ") != std::string::npos);
}

TEST_CASE("MEMORY DOCTOR tells gaps in the pools once, and not as gaps in the heap") {
  TestServer server;
  constexpr int kKeys = 50'000;
  const std::string value(1000, 'x');
  for (int i = 0; i < kKeys; i++) server.run({"set", std::to_string(i), value});
  for (int i = 0; i < kKeys; i++) {
    if (i % 5 != 0) server.run({"del", std::to_string(i)});
  }
  for (Shard* shard : server.server.shards) {
    shard->keyspace.upkeep().defragment({.on = false}, 0);  // moves nothing, but counts
    shard->publish_all_memory();
  }
  const std::string report = server.run("memory doctor");
  INFO(report);
  CHECK(report.find("The pools hold") != std::string::npos);
  CHECK(heap_gaps().bytes < 20 << 20);  // the 40 MB of gaps in the pools do not count
  // With larger pages, earlier tests leave gaps in the heap that are worth a line.
  if (kHeapPageBytes == 4096) CHECK(report.find("gaps between long strings") == std::string::npos);
}

}  // namespace
}  // namespace cobnut::testing
