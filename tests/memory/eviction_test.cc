// A server at its limit: what stays, what goes, and that memory holds.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr int64_t kMiB = 1 << 20;
constexpr int kPipeline = 500;

int64_t number(Connection& client, const std::string& section, const std::string& name) {
  const std::string text = client.run({"INFO", section}).text();
  const size_t at = text.find("\n" + name + ":");
  REQUIRE(at != std::string::npos);
  return std::stoll(text.substr(at + name.size() + 2));
}
int64_t used(Connection& client) { return number(client, "memory", "used_memory"); }
int64_t evicted(Connection& client) { return number(client, "stats", "evicted_keys"); }
int64_t keys(Connection& client) { return client.run({"DBSIZE"}).integer(); }

// SETs of keys prefix:0 and on. Returns how many were refused.
int fill(Connection& client, const std::string& prefix, int count, size_t bytes,
         const std::vector<std::string>& more = {}) {
  const std::string value(bytes, 'v');
  int refused = 0;
  for (int i = 0; i < count; i += kPipeline) {
    const int end = std::min(count, i + kPipeline);
    for (int k = i; k < end; k++) {
      std::vector<std::string> argv{"SET", prefix + std::to_string(k), value};
      argv.insert(argv.end(), more.begin(), more.end());
      client.append(argv);
    }
    for (int k = i; k < end; k++) refused += client.answer().is_error();
  }
  return refused;
}

}  // namespace

TEST_CASE("eviction: under writes of several clients memory stays at the limit") {
  constexpr int64_t kLimit = 20 * kMiB;
  for (const char* policy : {"allkeys-lru", "allkeys-lfu", "allkeys-lrm", "allkeys-random"}) {
    INFO(std::string(policy));
    ServerProcess server(
        {"--maxmemory", std::to_string(kLimit), "--maxmemory-policy", std::string(policy)});
    REQUIRE(server.ok());
    std::atomic<bool> ended{false};
    int64_t most = 0;
    std::thread watcher([&] {
      Connection client = server.connect();
      for (; !ended; pause_between_polls()) most = std::max(most, used(client));
    });
    std::atomic<int> refused{0};
    in_threads(3, [&](int i) {
      Connection client = server.connect();
      refused += fill(client, std::to_string(i) + ":", rounds(200'000), 100);
    });
    ended = true;
    watcher.join();
    Connection client = server.connect();
    CHECK(refused == 0);
    CHECK(most < kLimit + kLimit / 100);
    CHECK(keys(client) > 100'000 * rounds(100) / 100 / 2);
    // The loops' timers may still evict some.
    CHECK(eventually([&] { return keys(client) + evicted(client) == 3 * rounds(200'000); }));
  }
}

TEST_CASE("eviction: volatile policies never take a key without a time to live") {
  constexpr int kKept = 20'000;
  for (const char* policy :
       {"volatile-lru", "volatile-lfu", "volatile-lrm", "volatile-random", "volatile-ttl"}) {
    INFO(std::string(policy));
    ServerProcess server({"--maxmemory", "10mb", "--maxmemory-policy", policy});
    REQUIRE(server.ok());
    Connection client = server.connect();
    REQUIRE(fill(client, "kept:", kKept, 100) == 0);
    CHECK(fill(client, "due:", 200'000, 100, {"EX", "1000"}) == 0);
    CHECK(evicted(client) > 100'000);
    CHECK(fill(client, "more:", 100'000, 100) > 0);  // until only keys without one are left
    int missing = 0;
    for (int i = 0; i < kKept; i++) client.append({"EXISTS", "kept:" + std::to_string(i)});
    for (int i = 0; i < kKept; i++) missing += client.answer().integer() != 1;
    CHECK(missing == 0);
    CHECK(client.run({"SET", "one", "more"}).is_error());
    CHECK(client.run({"GET", "kept:1"}).text().size() == 100);
  }
}

TEST_CASE("eviction: a large value evicts its size, and not the cache") {
  constexpr int64_t kLimit = 60 * kMiB;
  ServerProcess server(
      {"--maxmemory", std::to_string(kLimit), "--maxmemory-policy", "allkeys-lru"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(fill(client, "key:", 500'000, 100) == 0);
  const int64_t before = keys(client);
  CHECK(client.run({"SET", "large", std::string(10 * kMiB, 'x')}).text() == "OK");
  CHECK(eventually([&] { return used(client) <= kLimit; }));
  const int64_t left = keys(client);
  CHECK(left < before * 9 / 10);
  CHECK(left > before * 3 / 4);
  CHECK(client.run({"STRLEN", "large"}).integer() == 10 * kMiB);
}

TEST_CASE("eviction: the data leave room for long values only while these keep coming") {
  ServerProcess server({"--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  const auto withheld = [&] { return number(client, "memory", "cobnut_maxmemory_withheld"); };
  int round = 0;
  CHECK(eventually([&] {
    CHECK(fill(client, std::to_string(round++) + ":", 4, 5 * kMiB) == 0);
    return evicted(client) > 0 && withheld() >= 5 * kMiB;
  }));
  CHECK(withheld() <= 64 * kMiB / 12);
  CHECK(eventually([&] { return withheld() < 5 * kMiB; }));
}

TEST_CASE("eviction: a lower limit holds without a write") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection client = server.connect();
  const int limit = rounds(10 << 20);  // a quarter of what the keys take
  CHECK(fill(client, "key:", rounds(300'000), 100) == 0);
  CHECK(client.run({"STICK", "key:7", "key:8", "none"}).integer() == 2);
  CHECK(client
            .run({"CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "maxmemory",
                  std::to_string(limit)})
            .text() == "OK");
  CHECK(eventually([&] { return used(client) <= limit; }));
  CHECK(keys(client) > rounds(50'000));
  CHECK(client.run({"EXISTS", "key:7", "key:8"}).integer() == 2);
  CHECK(client
            .run({"CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory",
                  std::to_string(limit / 2)})
            .text() == "OK");
  CHECK(client.run({"SET", "new", "v"}).is_error());
}

// Some clients write values of 5 % of the limit, others small ones, and all by different means.
TEST_CASE("eviction: no write is refused while there are keys that may go") {
  constexpr int64_t kLimit = 64 * kMiB;
  constexpr size_t kLarge = 3'000'000;
  for (const char* policy : {"allkeys-lru", "volatile-lru"}) {
    INFO(std::string(policy));
    ServerProcess server({"--maxmemory", "64mb", "--maxmemory-policy", policy}, 4);
    REQUIRE(server.ok());
    const std::vector<std::string> ttl{"EX", "1000"};
    {
      Connection client = server.connect();
      REQUIRE(fill(client, "small:", 60'000, 1000, ttl) == 0);
    }
    std::atomic<int> refused{0}, writers{5};
    int64_t most = 0;
    in_threads(6, [&](int i) {
      Connection client = server.connect();
      if (i == 5) {  // a lower limit, and memory meanwhile
        for (int round = 0; writers > 0; round++, pause_between_polls()) {
          most = std::max(most, used(client));
          const int64_t limit = round % 20 < 10 ? kLimit : kLimit * 9 / 10;
          refused += client.run({"CONFIG", "SET", "maxmemory", std::to_string(limit)}).is_error();
        }
        return;
      }
      const bool is_large = i < 2;
      const std::string value(is_large ? kLarge : 1000, 'v');
      for (int round = 0; round < rounds(is_large ? 40 : 2000); round++) {
        const std::string key = std::to_string(i) + ":" + std::to_string(round);
        if (round % 3 == 0) {
          refused += client.run({"SET", key, value, "EX", "1000"}).is_error();
        } else if (round % 3 == 1) {
          refused += client
                         .run({"EVAL", "return redis.call('SET', KEYS[1], ARGV[1], 'EX', 1000)",
                               "1", key, value})
                         .is_error();
        } else {
          client.append({"MULTI"});
          client.append({"SETEX", key, "1000", value});
          client.append({"APPEND", key, "more"});
          client.append({"EXEC"});
          for (int reply = 0; reply < 4; reply++) refused += client.answer().is_error();
        }
      }
      writers--;
    });
    CHECK(refused == 0);
    // A hundredth, and what was already on its way: a value of each client that writes large ones.
    CHECK(most < kLimit + kLimit / 100 + 3 * static_cast<int64_t>(kLarge));
    Connection client = server.connect();
    CHECK(eventually([&] { return used(client) <= kLimit; }));
    CHECK(used(client) > kLimit / 2);
  }
}

TEST_CASE("eviction: MULTI, EXEC and large collections at the limit") {
  ServerProcess server({"--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(fill(client, "key:", 200'000, 100) == 0);
  for (int i = 0; i < 2000; i++) {
    client.append({"MULTI"});
    client.append({"SET", "a:" + std::to_string(i), std::string(500, 'a')});
    client.append({"RPUSH", "list:" + std::to_string(i % 10), std::string(500, 'b')});
    client.append({"EXEC"});
    for (int reply = 0; reply < 4; reply++) REQUIRE(!client.answer().is_error());
  }
  CHECK(eventually([&] { return used(client) <= 20 * kMiB; }));
}

TEST_CASE("eviction: EXEC finds the keys that its client has just seen") {
  ServerProcess server({"--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"});
  REQUIRE(server.ok());
  Connection client = server.connect(), other = server.connect();
  const std::string more(20'000, 'v');
  int appended = 0;
  for (int i = 0; i < 3000; i++) {
    const std::string key = "key:" + std::to_string(i * 7919 % 40);
    client.append({"WATCH", key});  // EXEC does nothing if the key goes before
    client.append({"STRLEN", key});
    client.append({"MULTI"});
    client.append({"APPEND", key, more});
    client.answer();
    const int64_t before = client.answer().integer();
    for (int reply = 0; reply < 2; reply++) client.answer();
    other.run({"SET", "other", std::string(i % 2 * 100'000 + 1, 'v')});  // EXEC has to make room
    const Answer after = client.run({"EXEC"});
    if (after.size() == 0) continue;
    REQUIRE(after.part(0)->integer == before + 20'000);
    appended++;
  }
  CHECK(appended > 1000);
  CHECK(evicted(client) > 100);
}

// Each round writes one key again and again, so its shard is asked for room more than all others.
TEST_CASE("eviction: the shard with the busiest key is not emptied for the others") {
  ServerProcess server(
      {"--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru", "--shards", "4"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  fill(client, "old:", 30'000, 800);
  int gone = 0;
  const std::string page(5000, 'p');
  for (int i = 0; i < 4000; i++) {
    client.run({"SET", "lock", "mine"});
    client.run({"SET", "page:" + std::to_string(i), page});
    gone += client.run({"GETDEL", "lock"}).is_nil();
  }
  CHECK(gone == 0);
}

TEST_CASE("eviction: maxmemory-clients closes the client that uses most") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection admin = server.connect(), spared = server.connect(), large = server.connect();
  CHECK(spared.run({"CLIENT", "NO-EVICT", "ON"}).text() == "OK");
  for (Connection* client : {&spared, &large}) {
    CHECK(client->run({"MULTI"}).text() == "OK");
    for (int i = 0; i < 40; i++)
      CHECK(client->run({"SET", "k", std::string(100'000, 'x')}).text() == "QUEUED");
  }
  CHECK(admin.run({"CONFIG", "SET", "maxmemory-clients", "6mb"}).text() == "OK");
  CHECK(eventually([&] { return number(admin, "stats", "evicted_clients") == 1; }));
  CHECK(!large.run({"EXEC"}).ok());
  CHECK(spared.run({"EXEC"}).size() == 40);
}

}  // namespace cobnut::test
