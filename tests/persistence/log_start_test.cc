// What a start makes of the data directory: which log counts, and what happens to damage.
#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "persist/testing/test_log.h"
#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

using aof::FileHeader;
using aof::testing::command_record;
using aof::testing::TestLog;

Flags with_log(const std::string& dir, const Flags& more = {}) {
  Flags flags = {"--dir", dir, "--appendonly", "yes", "--appendfsync", "always"};
  flags.insert(flags.end(), more.begin(), more.end());
  return flags;
}

void copy_file(const TestLog& log, uint32_t number, const Directory& directory) {
  std::filesystem::create_directories(directory.path + "/log");
  std::filesystem::copy(log.path(number), directory.path + "/log");
}

bool rewritten(Connection& client) {
  return eventually([&] { return info_value(client, "default", "aof_rewrites") != "0"; });
}

// As after CONFIG SET appendonly no, then yes, and a kill before the keys were in the new log.
TEST_CASE("log start: a log that never held all keys gives way to the one before it") {
  const Directory directory;
  {
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"MSET", "a", "1", "b", "2"}).text() == "OK");
  }
  TestLog newer;
  newer.begin(2, 0, FileHeader::kBesideData, 99);
  newer.frame(command_record({"SET", "b", "3"}));
  copy_file(newer, 2, directory);
  for (const std::string turn : {"1", "2", "3"}) {
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"MGET", "a", "b"}).line() == "[" + turn + ", 2, ]");
    CHECK(client.run({"INCR", "a"}).integer() == std::stoi(turn) + 1);
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  CHECK(std::filesystem::exists(directory.path + "/log/2.log.dropped"));
}

// `then` runs after CONFIG SET appendonly no, and before a kill. The next start has appendonly yes.
std::string value_after_off(const Directory& directory, const std::vector<std::string>& then) {
  {
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "old"});
    CHECK(client.run({"SAVE"}).text() == "OK");
    client.run({"SET", "a", "logged"});
    CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
    for (const std::string& request : then) {
      if (request == "SAVE") CHECK(client.run({"SAVE"}).text() == "OK");
      if (request == "yes")
        CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
      if (request == "whole") CHECK(rewritten(client));
      if (request.starts_with("a=")) client.run({"SET", "a", request.substr(2)});
    }
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(with_log(directory.path));
  REQUIRE(server.ok());
  return server.connect().run({"GET", "a"}).text();
}

TEST_CASE("log start: a dump.rdb that was saved after the log was turned off is newer than it") {
  struct Life {
    std::vector<std::string> then;
    std::string value;
  };
  const std::vector<Life> lives = {
      {{}, "logged"},
      {{"a=new"}, "logged"},
      {{"a=new", "SAVE"}, "new"},
      {{"a=new", "SAVE", "yes", "whole", "a=newest"}, "newest"},
      {{"a=new", "yes", "whole", "SAVE", "a=newest"}, "newest"},
  };
  for (const Life& life : lives) {
    CAPTURE(life.then.size());
    CAPTURE(life.value);
    const Directory directory;
    CHECK(value_after_off(directory, life.then) == life.value);
    // The log goes on, and is newer than each dump.rdb again.
    {
      ServerProcess server(with_log(directory.path));
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"GET", "a"}).text() == life.value);
      CHECK(client.run({"SAVE"}).text() == "OK");
      client.run({"SET", "a", "last"});
      CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
    }
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"GET", "a"}).text() == "last");
  }
}

TEST_CASE("log start: a BGSAVE from before the log was turned off is not newer than it") {
  const Directory directory;
  {
    ServerProcess server(with_log(directory.path, {"--enable-debug-command", "yes"}));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"DEBUG", "POPULATE", "200000", "key", "100"}).text() == "OK");
    CHECK_FALSE(client.run({"BGSAVE"}).is_error());
    client.run({"SET", "a", "logged"});
    CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
    CHECK(
        eventually([&] { return info_value(client, "default", "rdb_bgsave_in_progress") == "0"; }));
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(with_log(directory.path));
  REQUIRE(server.ok());
  CHECK(server.connect().run({"GET", "a"}).text() == "logged");
}

TEST_CASE("log start: a new log that never held all keys does not bring back one that was off") {
  constexpr int64_t kKeys = 100'000;
  for (const bool in_one_life : {true, false}) {
    CAPTURE(in_one_life);
    const Directory directory;
    {
      ServerProcess server(with_log(directory.path));
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"SET", "a", "1"});
      if (in_one_life) CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
      if (in_one_life) CHECK(client.run({"SAVE"}).text() == "OK");
      CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
    }
    ServerProcess server(
        {"--dir", directory.path, "--appendonly", "no", "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    CHECK(client.run({"DEBUG", "POPULATE", std::to_string(kKeys), "key", "1000"}).text() == "OK");
    CHECK(client.run({"SAVE"}).text() == "OK");
    CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);  // in the first cycle
    ServerProcess again(with_log(directory.path));
    REQUIRE(again.ok());
    CHECK(again.connect().run({"DBSIZE"}).integer() == kKeys + 1);
  }
}

TEST_CASE("log start: without the log, nobody is sent back to one that was turned off before") {
  const Directory directory;
  const auto start = [&](const std::string& appendonly) {
    return Flags{"--dir", directory.path, "--appendonly", appendonly, "--save", "900 1"};
  };
  {
    ServerProcess server(start("yes"));
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "old"});
    CHECK(client.run({"CONFIG", "SET", "appendonly", "no"}).text() == "OK");
    client.run({"SET", "a", "new"});
    CHECK(server.stop(SIGTERM) == 0);
  }
  for (const std::string appendonly : {"no", "yes"}) {
    ServerProcess server(start(appendonly));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"GET", "a"}).text() == "new");
    CHECK_FALSE(contains(server.output(), "is newer than dump.rdb"));
  }
}

TEST_CASE("log start: damage that was left out once is gone from the log soon after") {
  for (const std::string choice : {"skip", "cut"}) {
    CAPTURE(choice);
    const Directory directory;
    TestLog log;
    log.begin(1);
    log.frame(command_record({"SET", "a", "1"}));
    const size_t first = log.size();
    log.frame(command_record({"SET", "b", "1"}));
    log.frame(command_record({"SET", "c", "1"}), log.size());
    copy_file(log, 1, directory);
    std::string bytes = directory.read("log/1.log");
    bytes[first + 40] ^= 1;
    directory.write("log/1.log", bytes);
    const std::string rest = choice == "skip" ? "[1, nil, 1, ]" : "[1, nil, nil, ]";
    {
      ServerProcess server(with_log(directory.path, {"--log-corrupt", choice}));
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"MGET", "a", "b", "c"}).line() == rest);
      CHECK(rewritten(client));
      CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
    }
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"MGET", "a", "b", "c"}).line() == rest);
  }
}

// Why the server does not start in this directory.
std::string refusal(const std::string& dir, const Flags& more = {}) {
  Flags argv = {server_binary(), "--port", std::to_string(free_port())};
  for (const std::string& flag : with_log(dir, more)) argv.push_back(flag);
  const Finished start = run_program(argv);
  CHECK(start.status == 1);
  return start.output;
}

TEST_CASE("log start: a newest file that is missing or empty is damage, here and in a backup") {
  for (const bool is_there : {false, true}) {
    CAPTURE(is_there);
    const Directory directory;
    for (const std::string key : {"a", "b"}) {
      ServerProcess server(with_log(directory.path));
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"SET", key, "1"}).text() == "OK");
      if (key == "b") CHECK(client.run({"BACKUP", "all"}).text() == "OK");
    }
    const std::vector<std::pair<std::string, std::string>> newest = {{"backups/all", "2.log"},
                                                                     {"log", "3.log"}};
    for (const auto& [log, name] : newest) {
      const std::string place = directory.path + "/" + log, file = place + "/" + name;
      const auto check = [&] { return run_program({server_binary(), "--check-log", place}); };
      CHECK(check().status == 0);
      std::filesystem::remove(file);  // the files of a backup are links to those of the log
      if (is_there) directory.write(log + "/" + name, "");
      const Finished checked = check();
      CHECK(checked.status == 1);
      CHECK(contains(checked.output, "cannot start: " + file + " is damaged at byte 0"));
    }
    const std::string why = refusal(directory.path);
    CHECK(contains(why, "3.log is damaged at byte 0"));
    CHECK(contains(why, "`cobnut --check-log " + directory.path + "/log`"));
    ServerProcess server(with_log(directory.path, {"--log-corrupt", "skip"}));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"MGET", "a", "b"}).line() == "[1, 1, ]");
  }
}

TEST_CASE("log start: after skip each start brings back the same keys, however soon it comes") {
  constexpr int64_t kKeys = 10'000;  // in each file
  const Directory directory;
  for (const std::string name : {"a", "b", "c"}) {
    ServerProcess server(with_log(directory.path, {"--enable-debug-command", "yes"}));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"DEBUG", "POPULATE", std::to_string(kKeys), name, "1000"}).text() == "OK");
  }
  std::filesystem::remove(directory.path + "/log/2.log");
  CHECK(contains(refusal(directory.path), "2.log is damaged at byte 0: the file is missing"));
  for (int life = 0; life < 3; life++) {
    CAPTURE(life);
    ServerProcess server(with_log(directory.path, {"--log-corrupt", life == 0 ? "skip" : "stop"}));
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"DBSIZE"}).integer() == 2 * kKeys + life);
    CHECK(client.run({"SET", "life " + std::to_string(life), "x"}).text() == "OK");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
}

TEST_CASE("log start: a file with the name of the log's folder is found before anything is read") {
  const auto names_options = [](const std::string& text) {
    CAPTURE(text);
    CHECK(contains(text, "a file is called `log`"));
    CHECK(contains(text, "`logfile`"));
    CHECK(contains(text, "`appenddirname`"));
  };
  const Directory directory;
  names_options(refusal(directory.path, {"--logfile", "log"}));
  CHECK_FALSE(std::filesystem::exists(directory.path + "/log"));
  directory.write("log", "a line\n");
  names_options(refusal(directory.path));
  const Finished checked = run_program(
      {server_binary(), "--check-config", "--dir", directory.path, "--appendonly", "yes"});
  CHECK(checked.status == 1);
  names_options(checked.output);
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  names_options(server.connect().run({"CONFIG", "SET", "appendonly", "yes"}).text());
}

TEST_CASE(
    "log start: CONFIG SET dir takes the log to the new folder, and leaves the old one whole") {
  const Directory old, fresh, closed;
  closed.write("log", "no folder");
  {
    ServerProcess server(with_log(old.path, {"--enable-protected-configs", "yes"}));
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    CHECK(client.run({"CONFIG", "SET", "dir", closed.path}).is_error());
    client.run({"SET", "b", "1"});
    CHECK(client.run({"CONFIG", "SET", "dir", fresh.path}).text() == "OK");
    client.run({"SET", "b", "2"});
    CHECK(eventually([&] {
      return info_value(client, "default", "aof_rewrite_in_progress") == "0" &&
             info_value(client, "default", "aof_rewrite_scheduled") == "0";
    }));
    CHECK(client.run({"SET", "c", "1"}).text() == "OK");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  for (const Directory* directory : {&old, &fresh}) {
    ServerProcess server(with_log(directory->path));
    REQUIRE(server.ok());
    const std::string held = directory == &old ? "[1, 1, nil, ]" : "[1, 2, 1, ]";
    CHECK(server.connect().run({"MGET", "a", "b", "c"}).line() == held);
  }
}

TEST_CASE("log start: files that Redis has written since are not passed over in silence") {
  const Directory directory;
  const auto warns_of = [&](const std::string& name) {
    ServerProcess server(with_log(directory.path));
    REQUIRE(server.ok());
    CHECK(server.connect().run({"SAVE"}).text() == "OK");  // a dump.rdb of our own
    return contains(server.output(), name + " is newer than the AOF");
  };
  const auto make_newer = [](const std::string& path) {
    std::filesystem::last_write_time(
        path, std::filesystem::file_time_type::clock::now() + std::chrono::hours(1));
  };
  CHECK_FALSE(warns_of(""));
  make_newer(directory.path + "/dump.rdb");
  CHECK_FALSE(warns_of(""));
  const std::string aof = directory.write("appendonly.aof", "*1\r\n$4\r\nPING\r\n");
  make_newer(aof);
  CHECK(warns_of(aof));
}

}  // namespace
}  // namespace cobnut::test
