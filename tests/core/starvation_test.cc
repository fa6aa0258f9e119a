// Readers of one key never stop, and overlap each other. All that needs their shard alone still
// gets its turn.
#include <doctest/doctest.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// A BITCOUNT takes so long that readers queue, and about as long under the thread sanitizer.
int hot_bytes() { return is_sanitized() ? 50'000 : 1'000'000; }

// The readers go on until `meanwhile` returns. All keys with the tag {hot} are in their shard.
void beside_readers(const ServerProcess& server, const std::function<void()>& meanwhile) {
  constexpr int kReaders = 6, kDepth = 16;
  REQUIRE(
      server.connect().run({"SETRANGE", "{hot}", std::to_string(hot_bytes() - 1), "x"}).integer() ==
      hot_bytes());
  std::vector<std::string> exists(500, "{hot}");
  exists[0] = "EXISTS";
  const std::vector<std::string> bitcount{"BITCOUNT", "{hot}"};
  std::atomic<int> reading{0};
  std::atomic<bool> is_done{false};
  in_threads(1 + kReaders, [&](int me) {
    if (me == 0) {
      CHECK(eventually([&] { return reading == kReaders; }));
      meanwhile();
      is_done = true;
      return;
    }
    // A second pipeline is always on its way, so that the reader's loop never runs dry.
    Connection reader = server.connect();
    for (int sent = 0; !is_done; sent++) {
      for (int i = 0; i < kDepth; i++) reader.append(me % 3 == 0 ? exists : bitcount);
      for (int i = 0; sent > 0 && i < kDepth; i++) CHECK(reader.answer().integer() > 0);
      if (sent == 1) reading++;
    }
  });
}

bool reaches(Connection& client, const std::string& section, const std::string& name,
             int64_t least) {
  return eventually([&] { return std::stoll("0" + info_value(client, section, name)) >= least; });
}

TEST_CASE("hot key: writers, transactions and scripts get their turn") {
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  Connection writer = server.connect();
  beside_readers(server, [&] {
    for (int i = 1; i <= 10; i++) {
      CHECK(writer.run({"APPEND", "{hot}", "x"}).integer() == hot_bytes() + i);
      CHECK(writer.run({"MSET", "{hot}a", "1", "b", "1", "c", "1"}).text() == "OK");
      CHECK(writer.run({"EVAL", "return redis.call('incr', '{hot}a')", "1", "b"}).integer() == 2);
      writer.run({"MULTI"});
      writer.run({"INCR", "{hot}a"});
      CHECK(writer.run({"EXEC"}).line() == "[3, ]");
    }
  });
}

TEST_CASE("hot key: keys of its shard expire, though no command meets them") {
  ServerProcess server({"--enable-debug-command", "yes"}, 4);
  REQUIRE(server.ok());
  constexpr int kKeys = 1000;
  Connection client = server.connect();
  client.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
  for (int i = 0; i < kKeys; i++) client.run({"SET", "{hot}" + std::to_string(i), "v", "PX", "1"});
  beside_readers(server, [&] {
    client.run({"DEBUG", "SET-ACTIVE-EXPIRE", "1"});
    CHECK(reaches(client, "stats", "expired_keys", kKeys));
  });
}

TEST_CASE("hot key: keys of its shard are evicted, though no command writes there") {
  ServerProcess server({"--maxmemory-policy", "volatile-lru"}, 4);
  REQUIRE(server.ok());
  constexpr int kKeys = 1000, kValueBytes = 10'000;
  Connection client = server.connect();
  for (int i = 0; i < kKeys; i++)
    client.run({"SET", "{hot}" + std::to_string(i), std::string(kValueBytes, 'v'), "EX", "1000"});
  beside_readers(server, [&] {
    const std::string limit = std::to_string(kKeys / 2 * kValueBytes);
    CHECK(client.run({"CONFIG", "SET", "maxmemory", limit}).text() == "OK");
    CHECK(reaches(client, "stats", "evicted_keys", kKeys / 2));
  });
}

TEST_CASE("hot key: a map in its shard shrinks to a new limit") {
  ServerProcess server({"--map", "{hot}m:* max-size 1000 eviction lru"}, 4);
  REQUIRE(server.ok());
  constexpr int kKeys = 300;
  Connection client = server.connect();
  for (int i = 0; i < kKeys; i++) client.run({"SET", "{hot}m:" + std::to_string(i), "v"});
  beside_readers(server, [&] {
    CHECK(client.run({"MAP.SET", "{hot}m:*", "max-size", "100"}).text() == "OK");
    CHECK(reaches(client, "stats", "evicted_keys", kKeys - 100));
  });
}

TEST_CASE("hot key: writes to its shard reach their store") {
  const Directory files;
  const std::string socket = files.path + "/store";
  ServerProcess store({"--unixsocket", socket}, 1);
  REQUIRE(store.ok());
  const std::string map = "{hot}m:* store unix:" + socket + " write through store-timeout 60s";
  ServerProcess server({"--dir", files.path, "--map", map}, 4);
  REQUIRE(server.ok());
  Connection client = server.connect(), rows = store.connect();
  REQUIRE(client.run({"INCR", "{hot}m:count"}).integer() == 1);
  beside_readers(server, [&] {
    CHECK(client.run({"INCR", "{hot}m:count"}).integer() == 2);
    CHECK(rows.run({"GET", "{hot}m:count"}).text() == "2");
  });
}

TEST_CASE("hot key: BGSAVE ends, and has the keys of its shard") {
  const Directory directory;
  const Flags flags{"--dir", directory.path, "--save", ""};
  constexpr int kKeys = 5000;
  {
    ServerProcess server(flags, 4);
    REQUIRE(server.ok());
    Connection client = server.connect();
    for (int i = 0; i < kKeys; i++) client.append({"SET", "{hot}" + std::to_string(i), "v"});
    for (int i = 0; i < kKeys; i++) client.answer();
    beside_readers(server, [&] {
      CHECK(!client.run({"BGSAVE"}).is_error());
      CHECK(eventually(
          [&] { return info_value(client, "persistence", "rdb_bgsave_in_progress") == "0"; }));
    });
  }
  ServerProcess again(flags);
  REQUIRE(again.ok());
  CHECK(again.connect().run({"DBSIZE"}).integer() == kKeys + 1);
}

}  // namespace
}  // namespace cobnut::test
