// The replies of MAP.*, and what the TTL and the idle time of a map mean for other commands.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "commands/testing/test_effects.h"
#include "commands/testing/test_server.h"
#include "commands/testing/test_views.h"
#include "keyspace/scopes.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

// Runs requests that stand apart by semicolons.
void run_each(TestServer& server, std::string_view requests) {
  while (!requests.empty()) {
    const std::string request(requests.substr(0, requests.find(';')));
    const std::string reply = server.run(request);
    REQUIRE_MESSAGE(!reply.starts_with('-'), request, " ", reply);
    requests.remove_prefix(std::min(request.size() + 1, requests.size()));
  }
}

// The map t:* has a TTL of 10 s. `before` runs 1 s before `requests`. The TTLs of t:k are in
// seconds, with ttl-on create and with ttl-on write.
struct MapTtlCase {
  const char* before;
  const char* requests;
  int on_create, on_write;
};
constexpr MapTtlCase kMapTtlCases[] = {
    {"", "set t:k v", 10, 10},
    {"", "set t:k v keepttl", 10, 10},
    {"", "set t:k v ex 50", 50, 50},
    {"", "incr t:k", 10, 10},
    {"", "hset t:k f v", 10, 10},
    {"", "xadd t:k * f v", 10, 10},
    {"", "increx t:k ex 50 enx", 50, 50},
    {"", "eval \"redis.call('sadd', 't:k', 'm')\" 0", 10, 10},
    {"set t:k 1 ex 50", "set t:k v", 10, 10},
    {"set t:k 1 ex 50", "mset t:k v other v", 10, 10},
    {"set t:k 1 ex 50", "getset t:k v", 10, 10},
    {"set t:k 1 ex 50", "set t:k v keepttl", 49, 10},
    {"set t:k 1 ex 50", "set t:k v nx", 49, 49},
    {"set t:k 1 ex 50", "get t:k", 49, 49},
    {"set t:k 1 ex 50", "append t:k more", 49, 10},
    {"set t:k 1", "incr t:k", 9, 10},
    {"set t:k 1", "incrbyfloat t:k 0.5", 9, 10},
    {"set t:k 1", "increx t:k ex 50", 50, 50},
    {"set t:k 1", "increx t:k persist", -1, -1},
    {"set t:k 1", "expire t:k 50", 50, 50},
    {"set t:k 1", "getex t:k ex 50", 50, 50},
    {"set t:k 1", "persist t:k", -1, -1},
    {"set t:k 1; persist t:k", "incr t:k", -1, 10},
    {"set t:k 1", "multi; incr t:k; expire t:k 50; exec", 50, 50},
    {"set t:k 1", "multi; expire t:k 50; incr t:k; exec", 50, 10},
    {"hset t:k f v", "hset t:k g v", 9, 10},
    {"hset t:k f v", "hsetex t:k nx fields 1 g v", 9, 10},
    {"hset t:k f v; expire t:k 50", "hsetex t:k nx fields 1 g v", 49, 49},
    {"cl.throttle t:k 1 1 50", "cl.throttle t:k 1 1 50", 99, 99},
    {"cl.throttle t:k 0 1 50", "cl.throttle t:k 0 1 50", 49, 49},
    {"rpush t:k a b", "lpop t:k", 9, 10},
    {"rpush t:k a; rpush other b", "lmove other t:k left left", 9, 10},
    {"rpush t:k a b", "lmove t:k t:new left left", 9, 10},
    {"sadd t:k a b", "smove t:k t:new a", 9, 10},
    {"sadd t:k a; sadd other b", "sunionstore t:k other", 10, 10},
    {"set other v", "rename other t:k", 10, 10},
    {"set other v ex 50", "rename other t:k", 49, 49},
    {"set other v", "copy other t:k", 10, 10},
    {"set other v ex 50", "copy other t:k", 49, 49},
    {"set t:k v; persist t:k", "move t:k 1; select 1", 10, 10},
    {"set t:k v", "map.set t:* ttl 1h", 9, 9},
};

// Runs random requests in one map with a TTL. Returns the commands that have written to an existing
// key and restarted its TTL, with `restarts`; without it, those that have written and not done so.
std::set<std::string> commands_by_ttl(const std::string& ttl_on, bool restarts) {
  struct Writes final : MutationListener {
    void on_mutation(const Mutation& change) override {
      if (change.made) made.emplace(change.key.bytes);
      if (change.kind == Mutation::Kind::kPut && change.members.empty() &&
          !(passes_new_keys && made.contains(std::string(change.key.bytes))) && change.db == 0)
        keys.emplace_back(change.key.bytes);
    }
    bool passes_new_keys = false;
    Strings keys;
    std::set<std::string> made;  // by this request
  } writes;
  writes.passes_new_keys = restarts;
  TestServer server(1);
  server.client.never_waits = true;
  run_each(server, "map.set * ttl 1000s ttl-on " + ttl_on);
  KeptEffects kept(server);  // so that members expire before a write
  server.server.shards[0]->keyspace.add_listener(&writes);
  RequestGenerator generator(server, 1);
  std::set<std::string> commands;
  for (int step = 0; step < 6000; step++, server.now_ms++) {
    const Strings request = generator.request();
    writes.made.clear();
    server.run(request);
    for (const std::string& key : std::exchange(writes.keys, {})) {
      const Found found = found_in(server, key);
      if (found && (found->expiry_ms() == server.now_ms + 1'000'000) == restarts)
        commands.insert(request[0]);
    }
  }
  return commands;
}

// Whether the request restarts the idle time of the string i:k.
bool refreshes(const char* request, bool touching = true) {
  TestServer server(1);
  run_each(server, "map.set i:* max-idle 10s; set i:k 1");
  server.now_ms += 8000;
  ModeScope untouched(Keyspace::kNoTouch);
  if (!touching) untouched.add(server.server.shards[0]->keyspace);
  run_each(server, request);
  server.now_ms += 8000;
  return server.run("exists i:k") == ":1";
}

}  // namespace

TEST_CASE("MAP.SET, MAP.GET, MAP.LIST and MAP.DEL") {
  TestServer server;
  const Step steps[] = {
      {"map.list", "[]"},
      {"map.get b*", "-ERR no such map"},
      {"map.stats b*", "-ERR no such map"},
      {"map.clear b*", "-ERR no such map"},
      {"map.set b* ttl 5m max-size 100", "+OK"},
      {"map.set a*", "+OK"},
      {"set b1 v", "+OK"},
      {"map.set b* eviction-policy lfu", "+OK"},
      {"map.set b* ttl", "-ERR syntax error"},
      {"map.set b* ttl 1s max-size 10%",
       "-ERR map 'b*': max-size is a share of maxmemory, but the server has no maxmemory"},
      {"map.list", R"(["b*", "a*"])"},
      {"map.get b*",
       R"(["ttl", "5m", "ttl-on", "create", "max-idle", "none", "max-size", "100", "eviction", )"
       R"("lfu", "compression", "no", "persistence", "yes", "appendfsync", "server", )"
       R"("backup-count", "server", )"
       R"("store", "none", "store-address", "", "store-password-file", "", "store-ca-file", "", )"
       R"("store-headers", "", )"
       R"("table", "", "columns", "", "strip-prefix", "no", "load", "", "save", "", "delete", "", )"
       R"("write", "none", "write-delay", "500ms", "store-writer", "", "store-timeout", "1s", )"
       R"("store-absent-ttl", "1s", "store-on-error", "error", "store-queue", "100000", )"
       R"("follow", "no", "follow-tables", "", "max-stale", "10s", "value-type", "string", )"
       R"("tier", "no", "sql-time-zone", "utc", "insert", "yes", "mirror", "no", )"
       R"("triggers", "any", "keys-to-sort", :0])"},
      {"map.set b* tier yes",
       "-ERR map 'b*': the server has no tier: start it with tier-dir and tier-size"},
      {"map.del b*", ":1"},
      {"map.del b*", ":0"},
      {"ttl b1", ":300"},
      {"map.set db:1", "+OK"},
      {"swapdb 0 1", "-ERR SWAPDB is not allowed for a database that has a map db:N"},
      {"swapdb 0 2", "+OK"},
      {"map.fcall f match * count 0", "-ERR COUNT must be a whole number from 1 on"},
      {"map.fcall f match *", "-ERR Function not found"},
  };
  for (const Step& step : steps) CHECK(server.run(step.request) == step.reply);
  for (const char* request :
       {"map.set c", "map.set c*d*", "map.set db:16", "map.set c* no 1", "map.set c* ttl soon",
        "eval \"redis.call('map.del', 'a*')\" 0", "eval \"redis.call('map.clear', 'a*')\" 0"})
    CHECK_MESSAGE(server.run(request).starts_with("-ERR"), request);
  CHECK(server.run("map.list") == R"(["a*", "db:1"])");
}

TEST_CASE("MAP.STATS and MAP.ENTRY") {
  TestServer server(1);
  run_each(server,
           "hello 3; map.set m:* max-size 2 eviction ttl; set m:evicted v ex 1; set m:expired v "
           "ex 2; set m:k v ex 10; get m:k; get m:k; get m:absent; get absent; set other v");
  server.now_ms += 3000;
  server.run_background();
  const std::string bytes = server.run("memory usage m:k");
  for (int i = 0; i < 2; i++) {  // it is no use of the key
    CHECK(server.run("map.entry m:k") ==
          R"({"map": "m:*", "ttl-ms": :7000, "idle-seconds": :3, "bytes": )" + bytes + "}");
  }
  CHECK(server.run("map.entry other").starts_with(R"({"map": nil, "ttl-ms": :-1,)"));
  CHECK(server.run("map.entry m:absent") == "nil");
  CHECK(server.run("mset m:1 v m:2 v m:3 v").starts_with("-OOM"));
  const std::string start = R"({"keys": :1, "bytes": )" + bytes + R"(, "max-keys": :2, )";
  CHECK(server.run("map.stats m:*") ==
        start + R"("max-bytes": :0, "hits": :2, "misses": :1, "evicted": :1, "expired": :1, )" +
            R"("refused": :1})");
  server.server.maps.reset_stats();
  CHECK(server.run("map.stats m:*") ==
        start + R"("max-bytes": :0, "hits": :0, "misses": :0, "evicted": :0, "expired": :0, )" +
            R"("refused": :0})");
}

TEST_CASE("maps: the number of a deleted map is used again only after the walk") {
  TestServer server;
  for (size_t i = 0; i < kMapsMax; i++) run_each(server, "map.set " + std::to_string(i) + ":*");
  CHECK(server.run("map.set new:*") == "-ERR a server has at most 31 maps");
  run_each(server, "set 7:k v; get 7:k; set new:a v; set new:b v; map.del 7:*");
  CHECK(server.run("map.set new:*").ends_with("try again in a moment"));
  server.run_background();
  CHECK(server.run("map.set new:*") == "+OK");
  CHECK(server.run("map.get new:*").ends_with(R"("keys-to-sort", :3])"));
  server.run_background();
  CHECK(server.run("map.get new:*").ends_with(R"("keys-to-sort", :0])"));
  const std::string stats = server.run("map.stats new:*");
  CHECK(stats.starts_with(R"(["keys", :2,)"));
  CHECK(stats.find(R"("hits", :0,)") != std::string::npos);
}

TEST_CASE("maps: which writes apply the TTL of the map") {
  for (const std::string ttl_on : {"create", "write"}) {
    for (const MapTtlCase& each : kMapTtlCases) {
      TestServer server(2);
      run_each(server, "map.set t:* ttl 10s ttl-on " + ttl_on + ";" + each.before);
      server.now_ms += 1000;
      run_each(server, each.requests);
      const int wanted = ttl_on == "create" ? each.on_create : each.on_write;
      CHECK_MESSAGE(server.run("ttl t:k") == ":" + std::to_string(wanted),
                    "ttl-on " << ttl_on << ": " << std::string(each.before) << "; "
                              << std::string(each.requests));
    }
  }
}

TEST_CASE("maps: ttl-on create restarts only for a new value, ttl-on write unless a TTL is given") {
  const auto check_among = [](const std::set<std::string>& commands, std::string_view allowed) {
    CHECK(commands.contains("set"));
    for (const std::string& command : commands)
      CHECK_MESSAGE(std::ranges::count(split_line(allowed), command) == 1, command);
  };
  check_among(commands_by_ttl("create", true),
              "bitop copy georadius georadiusbymember geosearchstore getset mset msetnx rename "
              "restore sdiffstore set sinterstore sort sunionstore zdiffstore zinterstore "
              "zrangestore zunionstore");
  check_among(commands_by_ttl("write", false),
              "cl.throttle copy increx msetex pfcount psetex rename renamenx restore "
              "restore-asking set setex");
}

TEST_CASE("maps: a client's RESTORE applies the TTL of the map, that of a migration does not") {
  TestServer server;
  run_each(server, "map.set t:* ttl 10s; set other v");
  const std::string payload = server.run("dump other");
  run_each(server, "restore t:client 0 " + payload);
  run_each(server, "restore-asking t:migrated 0 " + payload);
  CHECK(server.run("ttl t:client") == ":10");
  CHECK(server.run("ttl t:migrated") == ":-1");
}

TEST_CASE("maps: a key that gets the TTL of its map is recorded with its expiry time") {
  TestServer server;
  KeptEffects kept(server);
  const auto records_of = [&](const char* request) {
    server.run(request);
    return as_text(kept.take().back().records);
  };
  run_each(server, "map.set t:* ttl 10s ttl-on write");
  CHECK(records_of("set t:k 1") == "new SET t:k 1 PXAT 1700000010000");
  CHECK(records_of("hset t:h f v") == "new hset t:h f v; + PEXPIREAT t:h 1700000010000");
  server.now_ms += 5;
  CHECK(records_of("incr t:k") == "incr t:k; + PEXPIREAT t:k 1700000010005");
}

TEST_CASE("maps: while the log may lack a key, it gets the whole value") {
  TestServer server;
  KeptEffects kept(server);
  run_each(server, "set r:n 1000; setrange r:long 10000 x");
  const MapTablePointer refilled = map_table_of({}, {"r:*"});
  for (Shard* shard : server.server.shards) shard->keyspace.set_maps(refilled);
  const auto logged_for = [&](const char* request) {
    server.run(request);
    std::string logged;
    append_logged_records(logged, kept.take().back().records);
    return as_text(logged);
  };
  CHECK(logged_for("incr r:n") == "new VALUE r:n");
  CHECK(logged_for("append r:long y") == "new VALUE r:long");
  CHECK(logged_for("append r:long z") == "append r:long z");
  CHECK(logged_for("incr other") == "new incr other");
}

TEST_CASE("maps: which commands restart the idle time") {
  for (const char* request :
       {"get i:k", "mget other i:k", "touch i:k", "set i:k 2", "set i:k longer-than-before",
        "incr i:k", "append i:k 1", "expire i:k 100", "strlen i:k"})
    CHECK_MESSAGE(refreshes(request), std::string(request));
  for (const char* request :
       {"ttl i:k", "type i:k", "object encoding i:k", "scan 0", "keys *", "map.entry i:k"})
    CHECK_MESSAGE(!refreshes(request), std::string(request));
  CHECK(!refreshes("get i:k", false));  // CLIENT NO-TOUCH
}

TEST_CASE("maps: a key that has idled too long has expired, though it has no TTL") {
  TestServer server;
  run_each(server, "map.set i:* max-idle 10s; set i:k v");
  CHECK(server.run("ttl i:k") == ":-1");
  server.events();
  server.now_ms += 11'000;
  CHECK(server.run("keys *") == "[]");
  CHECK(server.run("get i:k") == "nil");
  CHECK(server.events() == "expired:i:k");
}

}  // namespace cobnut::testing
