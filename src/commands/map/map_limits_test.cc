// What commands meet in a full map, and which maps give keys at maxmemory.
#include <doctest/doctest.h>

#include <string>

#include "commands/testing/test_requests.h"
#include "commands/testing/test_server.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

constexpr const char* kMapIsFull =
    "-OOM command not allowed when map 'm:*' has reached its max-size";

struct LimitedServer {
  explicit LimitedServer(const std::string& fields, uint32_t shards = 8) : server(shards) {
    REQUIRE(server.run("map.set m:* " + fields) == "+OK");
  }
  ~LimitedServer() {
    for (Shard* shard : server.server.shards) CHECK(fault_in_maps(shard->keyspace) == "");
  }
  // One MSET of the keys <prefix><first> to before <prefix><end>.
  std::string mset(const std::string& prefix, int first, int end, size_t bytes = 1) {
    Strings argv = {"mset"};
    for (int i = first; i < end; i++)
      argv.insert(argv.end(), {prefix + std::to_string(i), std::string(bytes, 'v')});
    return server.run(argv);
  }
  MapStats stats(size_t map = 0) const { return server.server.maps.stats()[map]; }

  TestServer server;
};

}  // namespace

TEST_CASE("map limits: one client never exceeds a limit in keys") {
  for (const std::string prefix : {"m:", "m:{tag}"}) {
    for (const int limit : {1, 3, 100, 1500}) {
      LimitedServer limited("eviction lru max-size " + std::to_string(limit));
      limited.mset("other", 0, 100);
      uint64_t most = 0;
      for (int i = 0; i < limit + 300; i++) {
        limited.server.run("multi");  // else the shards that TestServer holds would seem busy
        limited.mset(prefix, i, i + 1);
        REQUIRE(limited.server.run("exec") == "[+OK]");
        most = std::max(most, limited.stats().keys);
      }
      CHECK(most == limit);
      CHECK(limited.stats().keys + 2 >= limit);
      CHECK(limited.server.run("dbsize") == ":" + std::to_string(100 + limited.stats().keys));
    }
  }
}

TEST_CASE("map limits: a request makes room for all of its keys, though the time is up") {
  LimitedServer limited("eviction lru max-size 500");
  limited.server.run("config set maxmemory-eviction-tenacity 0");
  REQUIRE(limited.mset("m:", 0, 500, 1000) == "+OK");
  CHECK(limited.mset("m:", 500, 900) == "+OK");
  CHECK(limited.stats().keys == 500);
}

TEST_CASE("map limits: a limit in bytes is exceeded by no more than one write") {
  LimitedServer limited("eviction lfu max-size 100kb", 1);
  for (int i = 0; i < 400; i++) {
    const std::string key = "m:" + std::to_string(i % 2 == 0 ? i : 1);
    REQUIRE(limited.server.run({"rpush", key, std::string(i % 2 == 0 ? 2000 : 100, 'v')})[0] ==
            ':');
    REQUIRE(limited.stats().bytes < 110 * 1024);
  }
  CHECK(limited.stats().bytes > 90 * 1024);
  CHECK(limited.server.run("llen m:1") == ":200");
  const uint64_t evicted = limited.stats().evicted;
  CHECK(limited.mset("m:", 0, 1, 200'000) == kMapIsFull);
  CHECK(limited.stats().evicted == evicted);
}

TEST_CASE("map limits: long keys, long values and large collections weigh what they take") {
  LimitedServer limited("max-size 1gb eviction none ttl 1h ttl-on write");
  const auto run = [&](const Strings& request) {
    REQUIRE(!limited.server.run(request).starts_with('-'));
    for (Shard* shard : limited.server.server.shards)
      REQUIRE_MESSAGE(fault_in_maps(shard->keyspace) == "", request[0]);
  };
  const std::string key = "m:" + std::string(2000, 'k'), text(50'000, 'v');
  const Strings writes[] = {
      {"append", key, text},    {"set", key, text},           {"setbit", key, "9000000", "1"},
      {"rpush", key, text},     {"sadd", key, text},          {"hset", key, "f", text},
      {"zadd", key, "1", text}, {"xadd", key, "*", "f", text}};
  for (const Strings& write : writes) {
    for (const Strings& request :
         {write, write, Strings{"persist", key}, Strings{"copy", key, "m:copy"},
          Strings{"rename", key, "outside"}, Strings{"rename", "outside", key}, write,
          Strings{"rename", key, "m:copy"}, Strings{"del", "m:copy"}})
      run(request);
    CHECK(limited.stats().bytes == 0);
  }
  for (int i = 0; i < 300; i++) {  // its table of members grows
    const std::string member = std::to_string(i) + std::string(70, 'm');
    run({"hset", "m:hash", member, "v"});
    run({"hget", "m:hash", member});
  }
}

TEST_CASE("map limits: the keys that a request names stay") {
  LimitedServer limited("eviction lru max-size 40", 1);
  REQUIRE(limited.mset("m:", 0, 39) == "+OK");
  limited.server.now_ms += 5000;
  REQUIRE(limited.server.run("set m:newest v") == "+OK");
  CHECK(limited.mset("m:", 0, 40) == "+OK");
  CHECK(limited.server.run("exists m:newest") == ":0");
  CHECK(limited.mset("m:", 0, 41) == kMapIsFull);
  CHECK(limited.stats().evicted == 1);
}

TEST_CASE("map limits: a map that evicts nothing refuses only what adds to it") {
  for (const char* fields : {"max-size 2 eviction none", "max-size 2", "max-size 2 eviction ttl"}) {
    LimitedServer limited(fields);
    const Step steps[] = {
        {"mset m:a 1 m:b 2 other 3", "+OK"},
        {"set m:c 1", kMapIsFull},
        {"rename other m:c", kMapIsFull},
        {"copy m:a m:c", kMapIsFull},
        {"copy m:a m:a db 1", kMapIsFull},
        {"sunionstore m:c none", kMapIsFull},
        {"incr m:a", ":2"},
        {"copy m:a outside", ":1"},
        {"rename m:a m:c", "+OK"},
        {"move m:c 1", ":1"},
        {"del m:b", ":1"},
        {"eval \"redis.call('set', 'm:d', 1) return redis.call('set', 'm:e', 1)\" 0", "+OK"},
        {"set m:f 1", kMapIsFull},
    };
    for (const Step& step : steps)
      CHECK_MESSAGE(limited.server.run(step.request) == step.reply, std::string(step.request));
  }
}

TEST_CASE("map limits: under a volatile policy of the server, only keys with a TTL go") {
  LimitedServer limited("max-size 2");
  limited.server.run("config set maxmemory-policy volatile-lru");
  limited.server.run("set m:stays v");
  limited.server.run("set m:goes v ex 100");
  CHECK(limited.server.run("set m:new v") == "+OK");
  CHECK(limited.server.run("exists m:stays m:new") == ":2");
  CHECK(limited.server.run("set m:more v") == kMapIsFull);
}

TEST_CASE("at maxmemory, limited maps give last, and maps without eviction never") {
  for (const std::string policy : {"allkeys-lru", "volatile-lru", "noeviction"}) {
    CAPTURE(policy);
    LimitedServer limited("max-size 1000 eviction lru");
    TestServer& server = limited.server;
    server.run("map.set own:* eviction random");
    server.run("map.set never:* eviction none");
    for (const char* prefix : {"m:", "own:", "out:"}) limited.mset(prefix, 0, 100, 10'000);
    for (Shard* shard : server.server.shards) shard->publish_all_memory();
    server.run("config set maxmemory-policy " + policy + " maxmemory " +
               std::to_string(server.server.budget.used()));
    const bool evicts_outside = policy == "allkeys-lru";
    int written = 0;
    for (; limited.mset("never:", written, written + 1, 10'000) == "+OK"; written++) {
      REQUIRE(written < 1000);
      for (Shard* shard : server.server.shards) shard->publish_all_memory();
      if (limited.stats(0).evicted == 0) continue;
      REQUIRE(limited.stats(1).keys == 0);
      if (evicts_outside) REQUIRE(server.run("keys out:*") == "[]");
    }
    CHECK(limited.stats(0).keys == 0);
    CHECK(limited.stats(2).keys == written);
    CHECK(server.run("dbsize") == ":" + std::to_string(written + (evicts_outside ? 0 : 100)));
  }
}

}  // namespace cobnut::testing
