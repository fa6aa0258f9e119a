// BACKUP: a directory that brings back the keys as they were, whatever happens to the server's own.
#include <doctest/doctest.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

Flags with_log(const Directory& directory) {
  return {"--dir", directory.path, "--appendonly", "yes", "--enable-debug-command", "yes"};
}

// As an operator does it: the directory becomes the directory `log` of a new `dir`.
void restore(const Directory& from, const std::string& backup, const Directory& to) {
  std::filesystem::copy(from.path + "/backups/" + backup, to.path + "/log");
}

bool is_sound(const Directory& directory, const std::string& backup) {
  const Finished checked =
      run_program({server_binary(), "--check-log", directory.path + "/backups/" + backup});
  CAPTURE(checked.output);
  CHECK(contains(checked.output, "last change: "));
  return checked.status == 0;
}

TEST_CASE("backup: a copy of it starts with a state that was, though clients were writing") {
  constexpr int kClients = 3, kBackups = 4;
  using Counts = std::array<int64_t, kClients>;
  const Directory directory;
  // The writes that were acknowledged to each client before and after each backup.
  std::vector<std::pair<Counts, Counts>> limits;
  {
    ServerProcess server(with_log(directory));
    REQUIRE(server.ok());
    std::array<std::atomic<int64_t>, kClients> told{};
    const auto counts = [&] {
      Counts now;
      for (int i = 0; i < kClients; i++) now[i] = told[i];
      return now;
    };
    std::atomic<bool> enough{false};
    std::thread backups([&] {
      Connection client = server.connect();
      for (int i = 0; i < kBackups; i++) {
        CHECK(eventually([&] { return told[0] > 100 * (i + 1); }));
        if (i % 2 == 1) client.run({"BGREWRITEAOF"});
        const Counts before = counts();
        CHECK(client.run({"BACKUP", "night " + std::to_string(i)}).text() == "OK");
        limits.emplace_back(before, counts());
      }
      CHECK(eventually([&] { return info_value(client, "default", "aof_rewrites") != "0"; }));
      enough = true;
    });
    in_threads(kClients, [&](int i) {
      Connection client = server.connect();
      const std::string name = std::to_string(i);
      while (!enough) {
        client.run({"MULTI"});
        client.run({"INCR", "a" + name});
        client.run({"RPUSH", "b" + name, std::string(1000, 'x')});
        const Answer both = client.run({"EXEC"});
        REQUIRE(both.size() == 2);
        told[i] = both.part(0)->integer;
      }
    });
    backups.join();
  }
  for (int i = 0; i < kBackups; i++) {
    CAPTURE(i);
    const std::string name = "night " + std::to_string(i);
    CHECK(is_sound(directory, name));
    const Directory other;
    restore(directory, name, other);
    ServerProcess server(with_log(other), i % 2 + 1);
    REQUIRE(server.ok());
    Connection client = server.connect();
    for (int j = 0; j < kClients; j++) {
      const int64_t there = std::atoll(client.run({"GET", "a" + std::to_string(j)}).text().c_str());
      CHECK(client.run({"LLEN", "b" + std::to_string(j)}).integer() == there);
      CHECK(there >= limits[i].first[j]);
      CHECK(there <= limits[i].second[j] + 1);  // its client had not been told yet
    }
  }
}

TEST_CASE("backup: it stays as it is when the log goes on, and can be taken of a restored server") {
  const Directory directory, other;
  {
    ServerProcess server(with_log(directory));
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    CHECK(client.run({"BACKUP", "first"}).text() == "OK");
    CHECK(std::filesystem::is_directory(directory.path + "/backups/first/snapshot"));
    client.run({"SET", "a", "2"});
    client.run({"BGREWRITEAOF"});
    CHECK(eventually([&] { return info_value(client, "default", "aof_rewrites") == "1"; }));
    client.run({"FLUSHALL"});
  }
  restore(directory, "first", other);
  ServerProcess server(with_log(other));
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"GET", "a"}).text() == "1");
  CHECK(client.run({"BACKUP", "first"}).text() == "OK");
  CHECK(is_sound(other, "first"));
}

TEST_CASE("backup: what it refuses") {
  const Directory directory;
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  Connection client = server.connect();
  const auto error = [&](const std::string& name) { return client.run({"BACKUP", name}).text(); };
  CHECK(contains(error("b"), "ERR There is no data log: CONFIG SET appendonly yes begins one"));
  client.run({"CONFIG", "SET", "appendonly", "yes"});
  CHECK(eventually([&] { return info_value(client, "default", "aof_rewrites") == "1"; }));
  for (const std::string name : {"", ".", "..", "a/b", "/tmp/b", "../b", ".b", "a\nb"}) {
    CAPTURE(name);
    CHECK(contains(error(name), "ERR The name of a backup is"));
  }
  CHECK(contains(error(std::string(201, 'b')), "ERR The name of a backup is"));
  CHECK(contains(error("START"), "the subcommands of Redis 8.10 are unknown here"));
  CHECK(error("b") == "OK");
  CHECK(contains(error("b"), "ERR there is already a backup"));
  client.run({"MULTI"});
  CHECK(contains(error("c"), "not allowed inside a transaction"));
  client.run({"DISCARD"});
  // What a server that was killed has left behind is no backup, and is in nobody's way.
  std::filesystem::create_directory(directory.path + "/backups/.d");
  std::filesystem::create_directory(directory.path + "/backups/.d/1.log");
  CHECK(error("d") == "OK");
  CHECK_FALSE(std::filesystem::exists(directory.path + "/backups/.d"));
  // A file where the directory of all backups should be.
  std::filesystem::remove_all(directory.path + "/backups");
  static_cast<void>(directory.write("backups", "text"));
  CHECK(contains(error("e"), "Not a directory"));
  CHECK(client.run({"SET", "a", "1"}).text() == "OK");
}

}  // namespace
}  // namespace cobnut::test
