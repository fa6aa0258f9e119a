// Memory that was freed: there is room for new keys at once, and the system gets it back.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr int64_t kMiB = 1 << 20;
constexpr int kPipeline = 1000;

// A sanitized server gets an eighth of the data and of the limits. It takes the same steps, and
// frees enough for several slices.
int64_t scaled(int64_t whole) { return is_sanitized() ? whole / 8 : whole; }

// SETs of keys with values of so many bytes, until one is refused or `count` are there. Returns how
// many are.
int64_t fill(Connection& client, int64_t count, size_t bytes) {
  const std::string value(bytes, 'v');
  const int pipeline = bytes > 10'000 ? 20 : kPipeline;  // what is on its way takes memory too
  for (int64_t i = 0; i < count; i += pipeline) {
    for (int64_t k = i; k < i + pipeline; k++)
      client.append({"SET", "key:" + std::to_string(k), value});
    int refused = 0;
    for (int k = 0; k < pipeline; k++) refused += client.answer().is_error();
    if (refused > 0) return i + pipeline - refused;
  }
  return count;
}

// The first write after one that frees much, in one pipeline with it.
std::string write_after(Connection& client, const std::vector<std::string>& freeing) {
  client.append(freeing);
  client.append({"SET", "new", std::string(1000, 'v')});
  CHECK(!client.answer().is_error());
  return client.answer().text();
}

}  // namespace

TEST_CASE("memory: after a FLUSHALL at the limit the next write has room") {
  ServerProcess server({"--maxmemory", std::to_string(scaled(60 * kMiB))});
  REQUIRE(server.ok());
  Connection client = server.connect();
  const int64_t keys = fill(client, scaled(2'000'000), 8);
  REQUIRE(keys > scaled(1'000'000));
  REQUIRE(keys < scaled(2'000'000));
  CHECK(client.run({"SET", "new", "v"}).is_error());
  CHECK(write_after(client, {"FLUSHALL"}) == "OK");
}

TEST_CASE("memory: after a large value is deleted at the limit the next write has room") {
  for (const char* command : {"DEL", "UNLINK"}) {
    CAPTURE(command);
    ServerProcess server({"--maxmemory", std::to_string(scaled(60 * kMiB))});
    REQUIRE(server.ok());
    Connection client = server.connect();
    const int64_t fields = scaled(1'000'000);
    for (int64_t i = 0; i < fields; i += kPipeline) {
      std::vector<std::string> argv{"HSET", "large"};
      for (int64_t field = i; field < i + kPipeline; field++)
        argv.insert(argv.end(), {"field:" + std::to_string(field), "12345678"});
      client.run(argv);
    }
    REQUIRE(client.run({"HLEN", "large"}).integer() > fields / 2);
    fill(client, scaled(1'000'000), 100);
    REQUIRE(client.run({"SET", "new", std::string(10'000, 'v')}).is_error());
    CHECK(write_after(client, {command, "large"}) == "OK");
  }
}

TEST_CASE("memory: what a million keys took goes back to the system") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection client = server.connect();
  const int64_t start = server.rss_bytes();
  const int64_t keys = scaled(1'000'000);
  REQUIRE(fill(client, keys, 64) == keys);
  const int64_t full = server.rss_bytes();
  CHECK(client.run({"FLUSHALL"}).text() == "OK");
  if (is_redis() || is_sanitized()) return;
  CHECK(full > start + 80 * kMiB);
  const int64_t most = std::max(start + 10 * kMiB, 30 * kMiB);
  CHECK_MESSAGE(eventually([&] { return server.rss_bytes() <= most; }),
                "MiB at the start " << start / kMiB << ", now " << server.rss_bytes() / kMiB);
}

TEST_CASE("memory: what is left of many keys moves together, and the system gets the rest") {
  const int64_t keys = scaled(1'000'000);
  int64_t shards = 16;
  SUBCASE("few shards") {}
  SUBCASE("the default of two threads") { shards = 128; }
  std::vector<std::string> options;
  if (!is_redis()) options = {"--shards", std::to_string(shards)};
  ServerProcess server(options);
  REQUIRE(server.ok());
  Connection client = server.connect();
  const int64_t start = server.rss_bytes();
  REQUIRE(fill(client, keys, 64) == keys);
  const int64_t full = server.rss_bytes();
  for (int64_t i = 0; i < keys; i += kPipeline) {
    std::vector<std::string> argv{"DEL"};
    for (int64_t k = i; k < i + kPipeline; k++) {
      if (k % 10 != 0) argv.push_back("key:" + std::to_string(k));
    }
    CHECK(client.run(argv).integer() == kPipeline / 10 * 9);
  }
  if (is_redis() || is_sanitized()) return;
  constexpr int64_t kGapsOfShard = 100 << 10;  // bytes: its last spans are not full
  const int64_t most = start + (full - start) / 4 + (shards - 16) * kGapsOfShard;
  CHECK_MESSAGE(eventually([&] { return server.rss_bytes() <= most; }),
                "MiB at the start " << start / kMiB << ", full " << full / kMiB << ", now "
                                    << server.rss_bytes() / kMiB);
  CHECK(!contains(client.run({"INFO", "stats"}).text(), "active_defrag_hits:0\r"));
  for (int64_t i = 0; i < keys; i += 1000)
    CHECK(client.run({"GET", "key:" + std::to_string(i)}).text() == std::string(64, 'v'));
}

TEST_CASE("memory: after CONFIG SET maxmemory to less, the process soon keeps to it") {
  if (is_redis() || is_sanitized()) return;
  ServerProcess server({"--maxmemory", "200mb", "--maxmemory-policy", "allkeys-random"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  const int64_t start = server.rss_bytes();
  REQUIRE(fill(client, 80'000, 3000) == 80'000);
  CHECK(server.rss_bytes() > start + 180 * kMiB);
  CHECK(client.run({"CONFIG", "SET", "maxmemory", "100mb"}).text() == "OK");
  CHECK_MESSAGE(eventually([&] { return server.rss_bytes() <= start + 132 * kMiB; }),
                "MiB at the start " << start / kMiB << ", now " << server.rss_bytes() / kMiB);
}

TEST_CASE("memory: options of the pools take effect, and say what is legal") {
  if (is_redis()) return;
  const auto stats = [](const Flags& flags) {
    ServerProcess server(flags);
    REQUIRE(server.ok());
    Connection client = server.connect();
    fill(client, 1000, 8);
    return client.run({"MEMORY", "MALLOC-STATS"}).text();
  };
  CHECK(contains(stats({}), "in units of 4194304"));
  CHECK(contains(stats({"--memory-page-size", "1mb"}), "in units of 1048576"));
  CHECK(contains(stats({}), "\n        32         1000"));
  CHECK(contains(stats({"--memory-min-block-size", "128"}), "\n       128         1000"));
  CHECK(!contains(stats({"--allocator", "standard"}), "\n        32 "));
  const Finished wrong = run_program({server_binary(), "--memory-page-size", "3mb"});
  CHECK(wrong.status == 1);
  CHECK(contains(wrong.output, "must be a power of two from 1048576 to 4194304 bytes"));
}

TEST_CASE("memory: the log warns when tables take much of maxmemory") {
  if (is_redis()) return;
  const Directory directory;
  ServerProcess server({"--maxmemory", "20mb", "--metadata-space-percentage", "2.5", "--logfile",
                        directory.path + "/log"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  fill(client, 100'000, 1);
  CHECK(eventually([&] { return contains(directory.read("log"), "metadata-space-percentage"); }));
}

TEST_CASE("memory: small values, FLUSHALL, then large ones, and the reverse, stay near the limit") {
  const int64_t limit = scaled(200 * kMiB);
  struct Load {
    int64_t count;
    size_t bytes;
  };
  const Load small{scaled(2'400'000), 64}, large{scaled(3000), 100'000};
  for (const auto& order : {std::pair{small, large}, std::pair{large, small}}) {
    const Load first = order.first, second = order.second;
    CAPTURE(first.bytes);
    ServerProcess server({"--maxmemory", std::to_string(limit)});
    REQUIRE(server.ok());
    Connection client = server.connect();
    const int64_t start = server.rss_bytes();
    CHECK(fill(client, first.count, first.bytes) < first.count);
    CHECK(client.run({"FLUSHALL"}).text() == "OK");
    std::atomic<bool> ended{false};
    int64_t most = 0;
    std::thread watcher([&] {
      for (; !ended; pause_between_polls()) most = std::max(most, server.rss_bytes());
    });
    CHECK(fill(client, second.count, second.bytes) < second.count);
    ended = true;
    watcher.join();
    MESSAGE("RSS at most " << (most - start) / kMiB << " MiB above the start");
    // 32 MiB of free memory may rest, and blocks of 100 KB take 4 % more than is counted.
    if (!is_redis() && !is_sanitized()) CHECK(most - start < limit * 14 / 10);
  }
}

}  // namespace cobnut::test
