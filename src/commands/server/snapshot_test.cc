// The snapshot that replicas get (persist/snapshot/sync_snapshot.h): all keys as they were at one
// moment, whatever clients do meanwhile, in the form of each kind of replica.
#include <doctest/doctest.h>

#include <thread>

#include "base/log.h"
#include "commands/testing/test_server.h"
#include "executor/locks/shard_guard.h"
#include "persist/snapshot/dump_file.h"
#include "persist/snapshot/dump_saver.h"
#include "persist/snapshot/sync_snapshot.h"
#include "persist/testing/test_log.h"

namespace cobnut::testing {
namespace {

using aof::testing::TestLog;
using aof::testing::write_file;

struct IdleMailbox final : Mailbox {
  void wake() override {}
};

struct Master {
  Master() {
    log::set_level(log::Level::kNothing);
    set_directory(directory.directory);
    server.client.never_waits = true;
    server.server.loops.push_back(&mailbox);
    unlock_shards(server.server, server.server.shards.all());  // they are also the snapshot's
  }
  ~Master() {
    saver.end();
    lock_shards(server.server, server.server.shards.all());
    log::set_level(log::Level::kNotice);
  }

  void set_directory(const std::string& path) {
    const auto change = [&](Options& options) -> Status {
      options.enable_debug_command = AllowFrom::kYes;
      options.dir = path;
      return Ok{};
    };
    REQUIRE(server.server.options.update(change).ok());
  }
  // Beside the thread that writes the snapshot.
  std::string run(const std::vector<std::string>& request) {
    std::string reply;
    hold([&] { reply = server.run(request); });
    return reply;
  }
  std::string run(std::string_view line) { return run(split_line(line)); }
  template <typename F>
  void hold(const F& f) {
    lock_shards(server.server, server.server.shards.all());
    advance_clocks(server.server.shards.all());
    f();
    unlock_shards(server.server, server.server.shards.all());
  }
  std::shared_ptr<SyncSnapshot> begin(const SyncSnapshot::Request& order = {}) {
    std::shared_ptr<SyncSnapshot> snapshot;
    hold([&] { snapshot = saver.begin_snapshot(order); });
    return snapshot;
  }
  static std::string read(const SyncSnapshot& snapshot) {
    while (snapshot.state() == SyncSnapshot::State::kGrows) std::this_thread::yield();
    REQUIRE_MESSAGE(snapshot.state() == SyncSnapshot::State::kWhole, snapshot.problem());
    std::string bytes(snapshot.bytes(), '\0');
    for (size_t at = 0; at < bytes.size();) {
      auto got = snapshot.read(at, bytes.data() + at, bytes.size() - at);
      REQUIRE(got.ok());
      at += *got;
    }
    return bytes;
  }
  void join() {  // as the main thread does
    while (saver.writes()) saver.tick();
  }

  TestLog directory;
  IdleMailbox mailbox;
  TestServer server;
  DumpSaver saver{server.server};
};

struct Replica {
  explicit Replica(Master& master, const std::string& bytes) {
    const std::string path = master.directory.directory + "/received.rdb";
    write_file(path, bytes);
    const auto change = [](Options& options) -> Status {
      options.enable_debug_command = AllowFrom::kYes;
      return Ok{};
    };
    REQUIRE(server.server.options.update(change).ok());
    auto loaded = load_dump(server.server, path, {});
    REQUIRE_MESSAGE(loaded.ok(), loaded.error());
    keys = *loaded;
  }
  TestServer server;
  uint64_t keys;
};

TEST_CASE("snapshot: is what there was at its moment, while clients write") {
  Master master;
  constexpr const char* kOthers[] = {"rpush l", "sadd s", "hset h f", "zadd z 1", "xadd x * f"};
  for (int i = 0; i < 3000; i++) {
    master.server.client.db = i % 3;
    master.run({"set", "key:" + std::to_string(i), std::to_string(i)});
    master.run(kOthers[i % 5] + std::to_string(i % 7) + " " + std::to_string(i));
  }
  const std::string digest = master.run("debug digest");
  const auto snapshot = master.begin();
  REQUIRE(snapshot != nullptr);
  CHECK(master.begin() == nullptr);
  for (int i = 0; i < 2000; i++) {
    master.server.client.db = i % 3;
    master.run({"append", "key:" + std::to_string(i), "x"});
    master.run({"set", "new:" + std::to_string(i), "x"});
    if (i == 1000) master.run("flushall");
  }
  Replica replica(master, Master::read(*snapshot));
  CHECK(replica.server.run("debug digest") == digest);
  master.join();
}

TEST_CASE("snapshot: BGSAVE waits for it, and it for BGSAVE") {
  Master master;
  master.run("set a 1");
  const auto snapshot = master.begin();
  CHECK(master.run("bgsave") == "+Background saving scheduled");
  CHECK(master.run("bgsave cancel") == "+Background saving cancelled");
  CHECK(master.run("save") == "+OK");
  Master::read(*snapshot);
  master.join();
  CHECK(master.run("bgsave") == "+Background saving started");
  CHECK(master.begin() == nullptr);
  CHECK(!master.saver.has_turn_for_snapshot());
  master.join();
  CHECK(master.saver.has_turn_for_snapshot());
  const auto next = master.begin();
  REQUIRE(next != nullptr);
  Master::read(*next);
  master.join();
}

TEST_CASE("snapshot: each kind of replica gets what it can read") {
  using rdb::Deadlines;
  struct Case {
    Deadlines deadlines;
    Bytes header;
    const char *field, *member;
  };
  constexpr Case kRows[] = {
      {Deadlines::kAll, "REDIS0012", "[:9999999999999]", "[:9999999999999]"},
      {Deadlines::kValkeyFields, "VALKEY080", "[:9999999999999]", "[:-1]"},
      {Deadlines::kRedisFields, "REDIS0010", "[:9999999999999]", "[:-1]"},
      {Deadlines::kNone, "REDIS0010", "[:-1]", "[:-1]"},
  };
  Master master;
  for (const char* line : {"hset h f 1 g 2", "hpexpireat h 9999999999999 fields 1 f", "sadd s a b",
                           "spexpireat s 9999999999999 members 1 a", "zadd z 1 a 2 b",
                           "zpexpireat z 9999999999999 members 1 a"})
    REQUIRE(master.run(line)[0] != '-');
  const std::string digest = master.run("debug digest");
  for (const Case& row : kRows) {
    const auto snapshot = master.begin({.deadlines = row.deadlines, .header = row.header});
    REQUIRE(snapshot != nullptr);
    const std::string bytes = Master::read(*snapshot);
    CHECK(bytes.starts_with(row.header));
    Replica replica(master, bytes);
    CHECK(replica.keys == 3);
    CHECK(replica.server.run("debug digest") == digest);
    CHECK(replica.server.run("hpexpiretime h fields 1 f") == row.field);
    CHECK(replica.server.run("spexpiretime s members 1 a") == row.member);
    CHECK(replica.server.run("zpexpiretime z members 1 a") == row.member);
    master.join();
  }
}

TEST_CASE("snapshot: tools may want less, and aux fields stand at its end") {
  Master master;
  master.run("set a 1");
  const auto snapshot = master.begin(
      {.with_keys = false, .trailing_fields = [] {
         return std::vector<std::pair<std::string, std::string>>{{"repl-offset", "12345678901"}};
       }});
  const std::string bytes = Master::read(*snapshot);
  CHECK(bytes.find("repl-offset\x0b"
                   "12345678901") != std::string::npos);
  CHECK(Replica(master, bytes).keys == 0);
  master.join();
}

TEST_CASE("snapshot: without a folder it goes into memory, and one that nobody has is given up") {
  Master master;
  master.run("set a 1");
  master.set_directory("/nonexistent");
  CHECK(Replica(master, Master::read(*master.begin())).keys == 1);
  master.join();
  master.begin().reset();
  master.join();
}

}  // namespace
}  // namespace cobnut::testing
