// The AOF on a disk that is full, broken or slow.
#include <doctest/doctest.h>
#include <sys/resource.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "tests/support/faulty_server.h"
#include "tests/support/folder.h"
#include "tests/support/logged_server.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

void check_after_kill(ServerProcess& server, const Directory& directory,
                      const std::string& digest) {
  CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  ServerProcess again(with_log(directory, "always"));
  REQUIRE(again.ok());
  Connection client = again.connect();
  CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
}

TEST_CASE(
    "log disk: while the disk is full, writes are refused and reads go on, and nothing is lost") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect();
  fill(client);
  server.set(DiskFault::kFull);
  CHECK(eventually([&] {
    const Answer answer = client.run({"INCR", "number"});
    return answer.is_error() && contains(answer.text(), "MISCONF");
  }));
  CHECK(client.run({"GET", "late"}).text() == "x");
  CHECK(info_value(client, "default", "aof_last_write_status") == "err");
  const std::string digest = client.run({"DEBUG", "DIGEST"}).text();
  server.set(DiskFault::kNone);
  CHECK(eventually([&] { return !client.run({"SETNX", "text", "x"}).is_error(); }));
  CHECK(info_value(client, "default", "aof_last_write_status") == "ok");
  REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
  check_after_kill(*server, directory, digest);
}

TEST_CASE(
    "log disk: after a failed sync or write all keys go to a new file, and then writes go on") {
  for (const DiskFault fault : {DiskFault::kSyncFails, DiskFault::kWriteFails}) {
    CAPTURE(static_cast<int>(fault));
    const Directory directory;
    FaultyServer server(directory, "always");
    REQUIRE(server->ok());
    Connection client = server->connect(), other = server->connect();
    fill(client);
    server.set(fault);
    const Answer lost = other.run({"SET", "lost", "x"});
    CHECK(contains(lost.text(), "MISCONF"));
    CHECK(eventually([&] { return contains(client.run({"SET", "a", "b"}).text(), "MISCONF"); }));
    CHECK(client.run({"GET", "late"}).text() == "x");
    server.set(DiskFault::kNone);
    CHECK(eventually([&] { return client.run({"SET", "a", "b"}).text() == "OK"; }));
    check_after_kill(*server, directory, client.run({"DEBUG", "DIGEST"}).text());
  }
}

// For the servers that are started while it is there, and for writes of this process.
class FileSizeLimit {
 public:
  explicit FileSizeLimit(rlim_t bytes) {
    getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit limit{bytes, before_.rlim_max};
    setrlimit(RLIMIT_FSIZE, &limit);
  }
  ~FileSizeLimit() { setrlimit(RLIMIT_FSIZE, &before_); }
  FileSizeLimit(const FileSizeLimit&) = delete;
  FileSizeLimit& operator=(const FileSizeLimit&) = delete;

 private:
  rlimit before_{};
};

// Its files have 3 MB at most.
std::unique_ptr<ServerProcess> server_of_small_files(const Directory& directory) {
  const FileSizeLimit limit(3'000'000);
  return std::make_unique<ServerProcess>(with_log(directory, "everysec"));
}

size_t count_of(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) count++;
  return count;
}

size_t log_files(const Directory& directory) {
  size_t files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path + "/log"))
    files += entry.path().extension() == ".log";
  return files;
}

TEST_CASE("log disk: cycles that fail again and again leave no files behind, and cost no key") {
  constexpr int kKeys = 40;
  constexpr size_t kAttempts = 8;
  const Directory directory;
  const auto server = server_of_small_files(directory);
  REQUIRE(server->ok());
  Connection client = server->connect();
  for (int i = 0; i < kKeys; i++)  // they expire while the server tries
    client.run({"SET", "short " + std::to_string(i), "x", "PX", std::to_string(500 + 50 * i)});
  int taken = 0;
  while (taken < kKeys &&
         !client.run({"SET", "key " + std::to_string(taken), std::string(100'000, 'x')}).is_error())
    taken++;
  const auto failures = [&] { return count_of(server->output(), "cannot write: File too large"); };
  for (size_t attempt = 1; attempt <= kAttempts; attempt++) {
    CHECK(eventually([&] { return failures() >= attempt; }));
    client.run({"BGREWRITEAOF"});  // at once
  }
  CHECK(log_files(directory) <= 4);
  CHECK(server->stop(SIGKILL) == 128 + SIGKILL);
  ServerProcess again(with_log(directory, "everysec"));
  REQUIRE(again.ok());
  Connection reader = again.connect();
  for (int i = 0; i < taken; i++)
    CHECK(reader.run({"STRLEN", "key " + std::to_string(i)}).integer() == 100'000);
}

TEST_CASE("log disk: a log that has failed rests when it is turned off, and holds up no stop") {
  const Directory directory;
  const auto server = server_of_small_files(directory);
  REQUIRE(server->ok());
  Connection client = server->connect();
  client.run({"SET", "large", std::string(4'000'000, 'x')});
  CHECK(eventually([&] { return contains(client.run({"SET", "a", "b"}).text(), "MISCONF"); }));
  CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
  CHECK(client.run({"SET", "a", "b"}).text() == "OK");
  const size_t files = log_files(directory), warnings = count_of(server->output(), "cannot write");
  CHECK(server->stop(SIGTERM) == 0);
  CHECK(log_files(directory) == files);
  CHECK(count_of(server->output(), "cannot write") == warnings);
  CHECK_FALSE(contains(server->output(), "are lost"));
}

TEST_CASE(
    "log disk: with always, nothing leaves that the disk does not have, and all else goes on") {
  const Directory directory;
  FaultyServer server(directory, "always");
  REQUIRE(server->ok());
  Connection client = server->connect(), reader = server->connect(), other = server->connect();
  fill(client);
  server.set(DiskFault::kHangs);
  client.append({"SET", "text", "new"});
  std::atomic<bool> answered{false};
  std::thread waits([&] {
    CHECK(client.answer().text() == "OK");
    answered = true;
  });
  // The write has happened when another client waits for a sight of it.
  CHECK(eventually([&] { return info_value(other, "default", "aof_buffer_length") != "0"; }));
  reader.append({"GET", "text"});
  std::thread reads([&] {
    CHECK(reader.answer().text() == "new");
    answered = true;
  });
  for (int i = 0; i < 50; i++) CHECK(other.run({"PING"}).text() == "PONG");
  CHECK_FALSE(answered.load());
  server.set(DiskFault::kNone);
  waits.join();
  reads.join();
}

TEST_CASE(
    "log disk: with always, a full disk holds up those that see changed keys, and no operator") {
  const Directory directory;
  FaultyServer server(directory, "always");
  REQUIRE(server->ok());
  Connection writer = server->connect(), reader = server->connect(), other = server->connect();
  fill(writer);
  const int64_t keys = other.run({"DBSIZE"}).integer();
  server.set(DiskFault::kFull);
  writer.append({"SET", "new", "x"});
  std::thread writes([&] { CHECK(writer.answer().text() == "OK"); });
  CHECK(eventually([&] { return info_value(other, "default", "aof_last_write_status") == "err"; }));
  reader.append({"GET", "new"});
  std::thread reads([&] { CHECK(reader.answer().text() == "x"); });
  CHECK(other.run({"DBSIZE"}).integer() == keys + 1);
  CHECK(other.run({"CONFIG", "SET", "maxmemory", "100mb"}).text() == "OK");
  CHECK(other.run({"CONFIG", "SET", "appendfsync", "everysec"}).text() == "OK");  // no more waiting
  writes.join();
  reads.join();
  server.set(DiskFault::kNone);
}

TEST_CASE(
    "log disk: INFO tells what is dead in it, what writing it has cost, and how a cycle goes on") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect();
  const auto value = [&](const std::string& name) {
    return std::stod(info_value(client, "persistence", "cobnut_log_" + name));
  };
  for (int i = 0; i < 10; i++) client.run({"SET", "a", std::string(100'000, 'x')});
  REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
  CHECK(value("living_bytes") > 100'000);
  CHECK(value("living_bytes") < 200'000);
  CHECK(value("dead_bytes") > 800'000);
  CHECK(value("write_amplification") == 1);
  CHECK(value("cycle_copied_bytes") == 0);
  server.set(DiskFault::kFull);
  client.run({"BGREWRITEAOF"});
  CHECK(eventually([&] { return value("cycle_copied_bytes") > 100'000; }));
  server.set(DiskFault::kNone);
  CHECK(rewritten(client, 0));
  CHECK(eventually([&] { return value("cycle_copied_bytes") == 0; }));
  CHECK(value("write_amplification") == doctest::Approx(1.1).epsilon(0.01));
}

TEST_CASE("log disk: where no thread can be made, the log is not turned on, and can be later") {
  const Directory directory;
  FaultyServer server(directory, "everysec", DiskFault::kNone, {"--appendonly", "no"});
  REQUIRE(server->ok());
  Connection client = server->connect();
  server.set(DiskFault::kNoThreads);
  const std::string why = client.run({"CONFIG", "SET", "appendonly", "yes"}).text();
  CHECK(contains(why, "cannot start the thread log"));
  CHECK(client.run({"SET", "a", "1"}).text() == "OK");
  CHECK(log_files(directory) == 0);
  server.set(DiskFault::kNone);
  CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  server.set(DiskFault::kNoThreads);  // rewrites and backups make none
  CHECK(rewritten(client, 0));
  client.run({"BGREWRITEAOF"});
  CHECK(rewritten(client, 1));
  CHECK(client.run({"BACKUP", "all"}).text() == "OK");
  server.set(DiskFault::kNone);
}

TEST_CASE("log disk: WAITAOF ends with an error when the log is turned off") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect(), other = server->connect();
  for (const std::string replicas : {"0", "1"}) {
    CAPTURE(replicas);
    server.set(DiskFault::kSyncHangs);
    CHECK(client.run({"SET", "a", "b"}).text() == "OK");
    client.append({"WAITAOF", "1", replicas, "0"});
    std::thread waits([&] {
      CHECK(client.answer().text() ==
            "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
    });
    CHECK(eventually([&] { return info_value(other, "default", "blocked_clients") == "1"; }));
    CHECK(other.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
    waits.join();
    server.set(DiskFault::kNone);
    CHECK(other.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  }
}

TEST_CASE("log disk: a WAITAOF that timed out does not answer for the next one") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect(), other = server->connect();
  server.set(DiskFault::kSyncHangs);
  CHECK(client.run({"SET", "a", "b"}).text() == "OK");
  CHECK(client.run({"WAITAOF", "1", "1", "1"}).line() == "[0, 0, ]");
  client.append({"WAITAOF", "1", "0", "0"});
  std::thread waits([&] { CHECK(client.answer().line() == "[1, 0, ]"); });
  CHECK(eventually([&] { return info_value(other, "default", "blocked_clients") == "1"; }));
  server.set(DiskFault::kNone);
  waits.join();
}

TEST_CASE("log disk: BACKUP waits for the disk, and nobody else does") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect(), other = server->connect();
  fill(client);
  server.set(DiskFault::kSyncHangs);
  client.append({"BACKUP", "slow"});
  std::atomic<bool> answered{false};
  std::thread waits([&] {
    CHECK(client.answer().text() == "OK");
    answered = true;
  });
  CHECK(eventually([&] { return contains(other.run({"CLIENT", "LIST"}).text(), "cmd=backup"); }));
  for (int i = 0; i < 50; i++) CHECK(other.run({"SET", "late", "x"}).text() == "OK");
  CHECK_FALSE(answered.load());
  server.set(DiskFault::kNone);
  waits.join();
  server.set(DiskFault::kFull);
  client.run({"SET", "late", std::string(1000, 'x')});
  CHECK(contains(client.run({"BACKUP", "full"}).text(), "ERR the disk does not take"));
  server.set(DiskFault::kNone);
  CHECK(client.run({"BACKUP", "full"}).text() == "OK");
}

TEST_CASE("log disk: a disk that is too slow stops those that write, and nobody else") {
  constexpr int kWrites = 100;
  const std::string megabyte(1 << 20, 'x');
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect(), other = server->connect();
  other.run({"SET", "small", "x"});
  other.run({"MAP.SET", "key*", "appendfsync", "no"});  // so that no reply waits for a write
  server.set(DiskFault::kHangs);
  std::atomic<int> written{0};
  std::thread writer([&] {
    for (; written < kWrites; written++)
      CHECK(client.run({"SET", "key " + std::to_string(written), megabyte}).text() == "OK");
  });
  CHECK(eventually([&] { return info_value(other, "default", "blocked_clients") == "1"; }));
  CHECK(written < kWrites);
  CHECK(other.run({"GET", "small"}).text() == "x");
  server.set(DiskFault::kNone);
  writer.join();
  CHECK(other.run({"DBSIZE"}).integer() == kWrites + 1);
  CHECK(info_value(other, "default", "blocked_clients") == "0");
}

TEST_CASE("log disk: a start on a full disk serves the keys, and takes more when there is room") {
  const Directory directory;
  std::string digest;
  {
    ServerProcess server(with_log(directory, "everysec"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    fill(client);
    digest = client.run({"DEBUG", "DIGEST"}).text();
  }
  FaultyServer server(directory, "everysec", DiskFault::kFull);
  REQUIRE(server->ok());
  Connection client = server->connect();
  CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
  // The first ones wait in memory.
  CHECK(eventually([&] { return contains(client.run({"INCR", "more"}).text(), "MISCONF"); }));
  server.set(DiskFault::kNone);
  CHECK(eventually([&] { return client.run({"SET", "late", "y"}).text() == "OK"; }));
  REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
  check_after_kill(*server, directory, client.run({"DEBUG", "DIGEST"}).text());
}

TEST_CASE("log disk: a BACKUP that found no room keeps nobody from writing") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect();
  fill(client);
  REQUIRE(client.run({"WAITAOF", "1", "0", "0"}).line() == "[1, 0, ]");
  server.set(DiskFault::kFull);
  CHECK(contains(client.run({"BACKUP", "full"}).text(), "ERR cannot begin a file"));
  server.set(DiskFault::kNone);
  CHECK(eventually([&] { return client.run({"SET", "late", "y"}).text() == "OK"; }));
  CHECK(client.run({"BACKUP", "full"}).text() == "OK");
}

TEST_CASE("log disk: a stop that waits for a new log to be whole ends when the log is turned off") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect();
  CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
  CHECK(client.run({"DEBUG", "POPULATE", "20000", "key", "1000"}).text() == "OK");
  CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  server.set(DiskFault::kSyncHangs);
  kill(server->pid(), SIGTERM);
  CHECK(eventually([&] { return contains(server->output(), "asked to stop"); }));
  // The reply waits for settings.kept on the same disk, so the stop may close the connection first.
  const std::string reply(client.run({"CONFIG", "SET", "appendonly", "no"}).text());
  CHECK((reply == "OK" || reply.empty()));
  server.set(DiskFault::kNone);
  CHECK(server->wait_for_end() == 0);
}

void turn_off_failed(FaultyServer& server, Connection& client) {
  server.set(DiskFault::kWriteFails);
  CHECK(eventually([&] { return contains(client.run({"SET", "a", "b"}).text(), "MISCONF"); }));
  CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
  server.set(DiskFault::kNone);
}

TEST_CASE("log disk: a log that was turned off on a broken disk is not newer than dump.rdb") {
  const Directory directory;
  {
    FaultyServer server(directory, "everysec");
    REQUIRE(server->ok());
    Connection client = server->connect();
    turn_off_failed(server, client);
    client.run({"SET", "a", "new"});
    CHECK(client.run({"SAVE"}).text() == "OK");
    CHECK(server->stop(SIGTERM) == 0);
  }
  ServerProcess again(with_log(directory, "everysec"));
  REQUIRE(again.ok());
  CHECK(again.connect().run({"GET", "a"}).text() == "new");
}

TEST_CASE("log disk: a stop waits for the log that began after the disk had failed") {
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Connection client = server->connect();
  turn_off_failed(server, client);
  client.run({"FLUSHALL"});
  CHECK(client.run({"DEBUG", "POPULATE", "100000", "key", "1000"}).text() == "OK");
  CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  CHECK(info_value(client, "default", "aof_last_write_status") == "ok");
  kill(server->pid(), SIGTERM);
  CHECK(eventually([&] { return contains(server->output(), "asked to stop"); }));
  CHECK(server->wait_for_end() == 0);
  ServerProcess again(with_log(directory, "everysec"));
  REQUIRE(again.ok());
  CHECK(again.connect().run({"DBSIZE"}).integer() == 100'000);
}

}  // namespace
}  // namespace cobnut::test
