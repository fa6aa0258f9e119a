// What a recorded session cannot show: the passing of time, events, RESP3, many keys over many
// shards, limits of memory and size.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "commands/testing/test_server.h"
#include "keyspace/eviction/evictor.h"

namespace cobnut::testing {
namespace {

TEST_CASE("time passes") {
  TestServer server;
  server.run("set k v px 1500");
  CHECK_EQ(server.run("pttl k"), ":1500");
  CHECK_EQ(server.run("ttl k"), ":2");
  server.now_ms += 1001;
  CHECK_EQ(server.run("pttl k"), ":499");
  CHECK_EQ(server.run("ttl k"), ":0");
  server.now_ms += 498;
  CHECK_EQ(server.run("get k"), "\"v\"");
  server.now_ms += 1;
  CHECK_EQ(server.run("pttl k"), ":0");  // the last millisecond still counts
  CHECK_EQ(server.run("keys *"), "[\"k\"]");
  server.now_ms += 1;
  CHECK_EQ(server.run("keys *"), "[]");
  CHECK_EQ(server.run("get k"), "nil");
  CHECK_EQ(server.run("ttl k"), ":-2");
  CHECK_EQ(server.events(), "set:k expire:k expired:k");
}

// Every command that looks at two keys must survive that the look at one removes it.
TEST_CASE("expired keys of commands with two keys") {
  for (const char* request : {"rename a b", "renamenx a b", "copy a b replace", "copy a b",
                              "lcs a b", "lcs b a", "rename b a", "msetnx a 1 b 2", "mget a b a"}) {
    for (const char* expiring : {"a", "b", "a b"}) {
      for (const char* tag : {"", "{same}"}) {
        INFO(request << " with due " << expiring << tag);
        TestServer server;
        const auto tagged = [&](const std::string& line) {
          std::vector<std::string> argv = split_line(line);
          for (std::string& arg : argv) {
            if (arg == "a" || arg == "b") arg = tag + arg;
          }
          return argv;
        };
        server.run(tagged("mset a left b right"));
        for (const std::string& key : split_line(expiring))
          server.run(tagged("pexpire " + key + " 5"));
        server.now_ms += 10;
        TestServer fresh;  // where the expired keys never were
        fresh.run(tagged("mset a left b right"));
        for (const std::string& key : split_line(expiring)) fresh.run(tagged("del " + key));
        CHECK_EQ(server.run(tagged(request)), fresh.run(tagged(request)));
        CHECK_EQ(server.run(tagged("mget a b")), fresh.run(tagged("mget a b")));
      }
    }
  }
}

TEST_CASE("events, as Redis sends them") {
  TestServer server;
  const auto events_of = [&](const char* request) {
    server.events();
    server.run(request);
    return server.events();
  };
  CHECK_EQ(events_of("set k v"), "set:k");
  CHECK_EQ(events_of("set k v ex 100"), "set:k expire:k");
  CHECK_EQ(events_of("set k v keepttl"), "set:k");
  CHECK_EQ(events_of("set k v nx"), "");
  CHECK_EQ(events_of("setex k 100 v"), "set:k expire:k");
  for (const char* request : {"set k v exat 1", "set k v xx get pxat 1"}) {
    CHECK_EQ(events_of(request), "del:k");
    CHECK_EQ(events_of(request), "");
    CHECK_EQ(server.run("exists k"), ":0");
    server.run("set k v");
  }
  CHECK_EQ(events_of("msetex 1 k v exat 1"), "set:k expire:k expired:k");
  server.run("set k v");
  CHECK_EQ(events_of("getset k 1"), "set:k");
  CHECK_EQ(events_of("incr k"), "incrby:k");
  CHECK_EQ(events_of("decr k"), "incrby:k");
  CHECK_EQ(events_of("incrbyfloat k 1"), "incrbyfloat:k");
  CHECK_EQ(events_of("append k 1"), "append:k");
  CHECK_EQ(events_of("append fresh 1"), "append:fresh");
  CHECK_EQ(events_of("setrange k 1 x"), "setrange:k");
  CHECK_EQ(events_of("setrange k 1 \"\""), "");
  CHECK_EQ(events_of("getex k ex 10"), "expire:k");
  CHECK_EQ(events_of("getex k persist"), "persist:k");
  CHECK_EQ(events_of("getex k persist"), "");
  CHECK_EQ(events_of("getex k exat 1"), "del:k");
  CHECK_EQ(events_of("mset a 1 b 2"), "set:a set:b");
  CHECK_EQ(events_of("msetnx a 1 z 2"), "");
  CHECK_EQ(events_of("expire a 100"), "expire:a");
  CHECK_EQ(events_of("expire a 100 nx"), "");
  CHECK_EQ(events_of("persist a"), "persist:a");
  CHECK_EQ(events_of("expire a -1"), "del:a");
  CHECK_EQ(events_of("rename b c"), "rename_from:b rename_to:c");
  CHECK_EQ(events_of("copy c d"), "copy_to:d");
  CHECK_EQ(events_of("move c 3"), "move_from:c move_to:c");
  CHECK_EQ(events_of("del d nope"), "del:d");
  CHECK_EQ(events_of("set d v"), "set:d");
  CHECK_EQ(events_of("unlink d"), "del:d");
  CHECK_EQ(events_of("getdel fresh"), "del:fresh");
}

TEST_CASE("RESP3") {
  TestServer server;
  server.client.resp = 3;
  CHECK_EQ(server.run("get nope"), "nil");
  server.run("mset x ohmytext y mynewtext");
  CHECK_EQ(server.run("lcs x y idx minmatchlen 4 withmatchlen"),
           "{\"matches\": [[[:4, :7], [:5, :8], :4]], \"len\": :6}");
  CHECK_EQ(server.run("incrbyfloat n 1.5"), "\"1.5\"");  // a bulk in RESP3 too
}

TEST_CASE("SCAN and KEYS over all shards") {
  for (const uint32_t shards : {1u, 4u, 64u}) {
    TestServer server(shards);
    std::set<std::string> expected;
    for (int i = 0; i < 3000; ++i) {
      const std::string key = "key:" + std::to_string(i);
      server.run({"set", key, "v"});
      if (i % 3 == 0) {
        server.run({"pexpire", key, "5"});
      } else {
        expected.insert("\"" + key + "\"");
      }
    }
    server.now_ms += 10;
    std::set<std::string> seen;
    std::string cursor = "0";
    int calls = 0;
    do {
      const std::string reply = server.run({"scan", cursor, "count", "50", "match", "key:*"});
      const size_t cursor_end = reply.find('"', 2);
      cursor = reply.substr(2, cursor_end - 2);
      for (size_t at = cursor_end + 1; (at = reply.find("\"key", at)) != std::string::npos;) {
        const size_t end = reply.find('"', at + 1) + 1;
        seen.insert(reply.substr(at, end - at));
        at = end;
      }
      REQUIRE(++calls < 3000);
    } while (cursor != "0");
    CHECK(seen == expected);
    const std::string keys = server.run("keys key:*");
    CHECK(static_cast<size_t>(std::count(keys.begin(), keys.end(), ',')) == expected.size() - 1);
  }
}

TEST_CASE("RANDOMKEY finds every key and no expired one") {
  TestServer server;
  for (int i = 0; i < 20; ++i) server.run({"set", "key:" + std::to_string(i), "v"});
  for (int i = 0; i < 500; ++i) server.run({"set", "due:" + std::to_string(i), "v", "px", "5"});
  server.now_ms += 10;
  std::set<std::string> seen;
  for (int i = 0; i < 2000; ++i) seen.insert(server.run("randomkey"));
  CHECK(seen.size() == 20);
  CHECK(seen.count("nil") == 0);
}

TEST_CASE("databases are apart") {
  TestServer server;
  server.run("set k zero");
  server.client.db = 3;
  CHECK_EQ(server.run("get k"), "nil");
  server.run("set k three ex 100");
  CHECK_EQ(server.run("move k 0"), ":0");
  CHECK_EQ(server.run("copy k k db 0"), ":0");
  CHECK_EQ(server.run("copy k k db 0 replace"), ":1");
  CHECK_EQ(server.run("swapdb 3 5"), "+OK");
  CHECK_EQ(server.run("dbsize"), ":0");
  server.client.db = 5;
  CHECK_EQ(server.run("mget k"), "[\"three\"]");
  CHECK_EQ(server.run("move k 7"), ":1");
  server.client.db = 7;
  CHECK_EQ(server.run("ttl k"), ":100");
  server.run("flushdb");
  server.client.db = 0;
  CHECK_EQ(server.run("get k"), "\"three\"");
  CHECK_EQ(server.run("flushall"), "+OK");
  CHECK_EQ(server.run("dbsize"), ":0");
}

TEST_CASE("limits come from the options") {
  TestServer server;
  const Status changed = server.server.options.update([](Options& options) -> Status {
    options.proto_max_bulk_len = 1000;
    options.databases = 4;
    return Ok{};
  });
  REQUIRE(changed.ok());
  server.server.options.announce(0);
  CHECK_EQ(server.run("setrange k 990 0123456789"), ":1000");
  CHECK_EQ(server.run("append k x"),
           "-ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  CHECK_EQ(server.run("setrange k 999 ab"),
           "-ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  CHECK_EQ(server.run("lcs k k len"),
           "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  CHECK_EQ(server.run("copy k k db 4"), "-ERR DB index is out of range");
}

TEST_CASE("with an LFU policy keys tell how often they are used, and not when") {
  TestServer server;
  server.run("set old v");
  CHECK_EQ(server.run("config set maxmemory-policy allkeys-lfu lfu-log-factor 0"), "+OK");
  server.run("set k v");
  CHECK_EQ(server.run("object freq k"), ":5");
  for (int i = 0; i < 10; i++) server.run("get k");
  CHECK_EQ(server.run("object freq k"), ":15");
  server.run("append k a-longer-value-that-needs-another-block-than-the-one-before");
  CHECK_EQ(server.run("object freq k"), ":16");
  server.now_ms += 3 * 60'000;
  CHECK_EQ(server.run("object freq k"), ":13");
  CHECK(server.run("object idletime k").starts_with("-ERR An LFU maxmemory policy is selected"));
  const std::string dump = server.run("dump k");
  CHECK_EQ(server.run("restore copy 0 " + dump + " freq 100"), "+OK");
  CHECK_EQ(server.run("object freq copy"), ":100");
  CHECK_EQ(server.run("config set maxmemory-policy allkeys-lru"), "+OK");
  server.run("set k v");
  CHECK_EQ(server.run("object idletime k"), ":0");
}

TEST_CASE("with a policy writes at the limit evict, and those that cannot are refused") {
  TestServer server(1);
  for (int i = 0; i < 5000; i++) server.run("set key:" + std::to_string(i) + " v");
  server.run("stick key:1");
  server.server.shards[0]->publish_all_memory();
  CHECK_EQ(server.run("config set maxmemory-policy allkeys-lru maxmemory " +
                      std::to_string(server.server.budget.used() - 10'000)),
           "+OK");
  server.events();
  CHECK_EQ(server.run("set new v"), "+OK");
  const std::string events = server.events();
  CHECK(events.starts_with("evicted:key:"));
  CHECK(events.ends_with(" set:new"));
  CHECK(server.run("info stats").find("evicted_keys:0") == std::string::npos);
  CHECK_EQ(server.run("config set maxmemory 1 maxmemory-eviction-tenacity 100"), "+OK");
  CHECK(server.run("set other v").starts_with("-OOM"));
  CHECK_EQ(server.run("dbsize"), ":1");
  CHECK_EQ(server.run("get key:1"), "\"v\"");
}

// With few large keys the one that is written is often the oldest.
TEST_CASE("no key is evicted for a command that names it") {
  for (const char* policy : {"allkeys-lru", "allkeys-lfu", "allkeys-random"}) {
    CAPTURE(policy);
    TestServer server(1);
    const std::string value(10'000, 'v'), more(2000, 'm');
    constexpr int kKeys = 20;
    const auto key = [](int i) { return "key:" + std::to_string(i % kKeys) + ":"; };
    for (int i = 0; i < kKeys; i++) server.run({"set", key(i), value});
    server.server.shards[0]->publish_all_memory();
    server.run(std::string("config set maxmemory-policy ") + policy + " maxmemory " +
               std::to_string(server.server.budget.used()));
    server.events();
    int evictions = 0;
    for (int i = 0; i < 600; i++) {
      const std::string one = key(i * 7), other = key(i * 7 + 1);
      if (i % 3 == 0) server.run({"append", one, more});
      if (i % 3 == 1) server.run({"mset", one, value, other, value + more});
      if (i % 3 == 2)
        server.run({"eval", "return redis.call('append', KEYS[1], ARGV[1])", "1", one, more});
      const std::string events = server.events();
      evictions += events.find("evicted:") != std::string::npos;
      REQUIRE(events.find("evicted:" + one) == std::string::npos);
      if (i % 3 == 1) REQUIRE(events.find("evicted:" + other) == std::string::npos);
    }
    CHECK(evictions > 50);
  }
}

TEST_CASE("at the limit a command is refused if its own key is all that is there") {
  TestServer server(1);
  server.run({"set", "k", std::string(1'000'000, 'v')});
  server.server.shards[0]->publish_all_memory();
  // A write is admitted if eviction runs out of time, so this test gives it no time limit.
  server.run("config set maxmemory-policy allkeys-lru maxmemory-eviction-tenacity 100");
  server.run("config set maxmemory 900000");
  CHECK(server.run("append k more").starts_with("-OOM"));
  CHECK_EQ(server.run("strlen k"), ":1000000");
  CHECK_EQ(server.run("set other v"), "+OK");
  CHECK_EQ(server.run("exists k"), ":0");
}

TEST_CASE("RESTORE with FREQ or IDLETIME says which keys go first") {
  struct Case {
    const char *policy, *stays, *goes;
  };
  for (const Case& test : {Case{"allkeys-lfu", " freq 255", " freq 0"},
                           Case{"allkeys-lru", " idletime 0", " idletime 5000"}}) {
    CAPTURE(test.policy);
    TestServer server(1);
    server.run(std::string("config set maxmemory 1gb maxmemory-policy ") + test.policy);
    server.run("set k v");
    const std::string dump = server.run("dump k");
    for (int i = 0; i < 4000; i++) {
      const std::string name = (i % 2 == 0 ? "hot:" : "cold:") + std::to_string(i);
      server.run("restore " + name + " 0 " + dump + (i % 2 == 0 ? test.stays : test.goes));
    }
    for (int i = 0; i < 1500; i++) server.server.shards[0]->keyspace.evictor().evict();
    int hot = 0;
    for (int i = 0; i < 4000; i += 2) hot += server.run("exists hot:" + std::to_string(i)) == ":1";
    CHECK(hot > 1900);
  }
}

TEST_CASE("what is withheld of maxmemory evicts, and refuses nothing") {
  TestServer server(1);
  for (int i = 0; i < 5000; i++) server.run("set key:" + std::to_string(i) + " v");
  server.server.shards[0]->publish_all_memory();
  const size_t used = server.server.budget.used();
  server.run("config set maxmemory-policy volatile-lru maxmemory " + std::to_string(used + 1000));
  server.server.budget.withhold(20'000);
  CHECK_EQ(server.run("set key:1 w"), "+OK");  // no key has a time to live
  CHECK_EQ(server.run("dbsize"), ":5000");
  // One command evicts all that is needed, however long it takes.
  server.run("config set maxmemory-policy allkeys-lru maxmemory-eviction-tenacity 100");
  CHECK_EQ(server.run("set key:2 w"), "+OK");
  CHECK(server.server.budget.used() <= used + 1000 - 20'000);
  server.run("config set maxmemory-policy noeviction maxmemory " + std::to_string(used));
  CHECK_EQ(server.run("set key:3 w"), "+OK");
}

TEST_CASE("what was withheld of a higher maxmemory counts as a twelfth of the lower one") {
  TestServer server(1);
  const std::string value(300, 'v');
  for (int i = 0; i < 5000; i++) server.run({"set", "key:" + std::to_string(i), value});
  server.server.shards[0]->publish_all_memory();
  const size_t half = server.server.budget.used() / 2;
  server.server.budget.withhold(half / 2);
  server.run("config set maxmemory-policy allkeys-lru maxmemory-eviction-tenacity 100 maxmemory " +
             std::to_string(half));
  CHECK_EQ(server.run("set key:1 w"), "+OK");
  CHECK(server.server.budget.used() <= half - half / 12);
  CHECK(server.server.budget.used() > half - half / 5);
}

TEST_CASE("maxmemory refuses what may grow, and nothing else") {
  TestServer server;
  server.run("set k v");
  const Status changed = server.server.options.update([](Options& options) -> Status {
    options.maxmemory = 1;
    return Ok{};
  });
  REQUIRE(changed.ok());
  server.server.options.announce(0);
  for (const char* request :
       {"set k w", "append k w", "incr n", "mset k w", "msetex 1 k w", "setrange k 0 w",
        "getset k w", "setnx z w", "copy k z", "increx n"}) {
    INFO(request);
    CHECK(server.run(request).starts_with("-OOM command not allowed"));
  }
  CHECK_EQ(server.run("get k"), "\"v\"");
  CHECK_EQ(server.run("expire k 100"), ":1");
  CHECK_EQ(server.run("getex k persist"), "\"v\"");
  CHECK_EQ(server.run("rename k z"), "+OK");
  CHECK_EQ(server.run("del z"), ":1");
}

TEST_CASE("idle time") {
  TestServer server;
  server.run("set k v");
  server.now_ms += 100'000;
  CHECK_EQ(server.run("object idletime k"), ":100");
  server.run("ttl k");
  server.run("exists k");
  CHECK_EQ(server.run("object idletime k"), ":100");
  server.run("touch k");
  CHECK_EQ(server.run("object idletime k"), ":0");
}

TEST_CASE("every row can be found, and has what COMMAND needs") {
  TestServer server;
  size_t rows = 0;
  for (const auto& family : command_families()) {
    for (const CommandSpec& spec : *family.rows) {
      INFO(spec.name);
      REQUIRE(command_table().find(spec.name) != nullptr);
      CHECK_EQ(command_table().find(spec.name)->name, spec.name);
      ++rows;
    }
  }
  CHECK(rows >= 52);
}

}  // namespace
}  // namespace cobnut::testing
