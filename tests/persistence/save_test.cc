// Keys that outlive the process: SAVE, BGSAVE, save points, and the start from dump.rdb.
#include <doctest/doctest.h>
#include <sys/resource.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

bool saved_again(Connection& client, const std::string& saves) {
  return eventually([&] { return info_value(client, "default", "rdb_saves") != saves; });
}

bool bgsave_ended(Connection& client) {
  return eventually([&] { return info_value(client, "default", "rdb_bgsave_in_progress") == "0"; });
}

void fill(Connection& client) {
  client.run({"SET", "text", "value"});
  client.run({"SET", "late", "x", "EX", "1000"});
  client.run({"RPUSH", "list", "a", "b"});
  client.run({"HSET", "hash", "f", "1", "g", "2"});
  client.run({"SADD", "set", "a", "7"});
  client.run({"ZADD", "zset", "1.5", "m"});
  client.run({"XADD", "stream", "1-1", "f", "v"});
  client.run({"SELECT", "3"});
  client.run({"SET", "other", "database"});
  client.run({"SELECT", "0"});
}

TEST_CASE("save: a new process has all keys of all types and databases") {
  const Directory directory;
  std::string digest;
  for (const std::string command : {"SAVE", "BGSAVE"}) {
    CAPTURE(command);
    {
      ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"FLUSHALL"});
      fill(client);
      digest = client.run({"DEBUG", "DIGEST"}).text();
      const std::string saves = info_value(client, "default", "rdb_saves");
      CHECK_FALSE(client.run({command}).is_error());
      CHECK(saved_again(client, saves));
      CHECK(info_value(client, "default", "rdb_changes_since_last_save") == "0");
      client.run({"SET", "after", "the save"});
    }
    ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"}, 1);
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
    CHECK(client.run({"TTL", "late"}).integer() > 900);
    CHECK(client.run({"DEBUG", "RELOAD"}).text() == "OK");
    CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
  }
}

// Eviction goes by it. Redis and we read it in each other's files.
TEST_CASE("save: how often and how long ago a key was used comes back") {
  struct Variant {
    std::string writer, reader;
    bool log;
  };
  const std::string ours = server_binary(), redis = redis_binary();
  for (const Variant& variant : {Variant{ours, ours, false}, Variant{ours, ours, true},
                                 Variant{redis, ours, false}, Variant{ours, redis, false}}) {
    for (const bool counted : {true, false}) {
      CAPTURE(variant.writer);
      CAPTURE(variant.reader);
      CAPTURE(variant.log);
      CAPTURE(counted);
      const Directory directory;
      const Flags flags = {"--dir",
                           directory.path,
                           "--maxmemory-policy",
                           counted ? "allkeys-lfu" : "allkeys-lru",
                           "--lfu-decay-time",
                           "0",
                           "--appendonly",
                           variant.log ? "yes" : "no"};
      {
        ServerProcess server(flags, 2, variant.writer);
        REQUIRE(server.ok());
        Connection client = server.connect();
        client.run({"SET", "other", "x"});
        client.run({"SET", "new", "x"});
        const std::string payload = client.run({"DUMP", "other"}).text();
        CHECK(client.run({"RESTORE", "used", "0", payload, counted ? "FREQ" : "IDLETIME", "200"})
                  .text() == "OK");
        CHECK_FALSE(client.run({variant.log ? "BGREWRITEAOF" : "SAVE"}).is_error());
        if (variant.log)
          CHECK(eventually([&] { return info_value(client, "default", "aof_rewrites") == "1"; }));
      }
      ServerProcess server(flags, 1, variant.reader);
      REQUIRE(server.ok());
      Connection client = server.connect();
      if (counted) {
        CHECK(client.run({"OBJECT", "FREQ", "used"}).integer() == 200);
        CHECK(client.run({"OBJECT", "FREQ", "new"}).integer() == 5);
      } else {
        CHECK(client.run({"OBJECT", "IDLETIME", "used"}).integer() >= 200);
        CHECK(client.run({"OBJECT", "IDLETIME", "new"}).integer() < 200);
      }
    }
  }
}

TEST_CASE("save: eviction spares the same keys after a start, and Redis reads the file") {
  for (const std::string command : {"SAVE", "BGSAVE"}) {
    CAPTURE(command);
    const Directory directory;
    {
      ServerProcess server({"--dir", directory.path});
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"MSET", "a", "1", "b", "2", "c", "3"});
      client.run({"EXPIRE", "a", "1000"});
      CHECK(client.run({"STICK", "a", "b"}).integer() == 2);
      CHECK_FALSE(client.run({command}).is_error());
      CHECK(saved_again(client, "0"));
    }
    {
      ServerProcess server({"--dir", directory.path});
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"BLESS", "GET", "a"}).line() == "[NO-EVICT, ]");
      CHECK(client.run({"BLESS", "GET", "b"}).line() == "[NO-EVICT, ]");
      CHECK(client.run({"BLESS", "GET", "c"}).line() == "[]");
      CHECK(client.run({"TTL", "a"}).integer() > 900);
    }
    ServerProcess redis({"--dir", directory.path}, 1, redis_binary());
    REQUIRE(redis.ok());
    CHECK(redis.connect().run({"MGET", "a", "b", "c"}).line() == "[1, 2, 3, ]");
  }
}

// Amounts move between keys all the time. Only a file of one moment has the right sum.
TEST_CASE("save: BGSAVE writes one moment while clients write") {
  constexpr int kAccounts = 2000, kAmount = 100;
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path});
    REQUIRE(server.ok());
    Connection client = server.connect();
    for (int i = 0; i < kAccounts; i++)
      client.append({"SET", "account:" + std::to_string(i), std::to_string(kAmount)});
    for (int i = 0; i < kAccounts; i++) client.answer();
    std::atomic<bool> done{false};
    in_threads(3, [&](int thread) {
      Connection mine = server.connect();
      if (thread == 0) {
        for (int i = 0; i < rounds(8); i++) {
          const std::string saves = info_value(mine, "default", "rdb_saves");
          CHECK(mine.run({"BGSAVE"}).text() == "Background saving started");
          CHECK(saved_again(mine, saves));
          CHECK(eventually(
              [&] { return info_value(mine, "default", "rdb_bgsave_in_progress") == "0"; }));
        }
        done = true;
        return;
      }
      for (unsigned i = static_cast<unsigned>(thread); !done; i = i * 1103515245 + 12345) {
        mine.run({"MULTI"});
        mine.run({"DECRBY", "account:" + std::to_string(i / 65536 % kAccounts), "5"});
        mine.run({"INCRBY", "account:" + std::to_string(i / 4096 % kAccounts), "5"});
        mine.run({"EXEC"});
      }
    });
  }
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"DBSIZE"}).integer() == kAccounts);
  int sum = 0;
  for (int i = 0; i < kAccounts; i++)
    sum += std::stoi(client.run({"GET", "account:" + std::to_string(i)}).text());
  CHECK(sum == kAccounts * kAmount);
}

TEST_CASE("save: save points, and the end of the process") {
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path, "--save", "1 1"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    CHECK(saved_again(client, "0"));
    client.run({"CONFIG", "SET", "save", "1000 1"});
    client.run({"SET", "b", "2"});
  }  // SIGTERM
  {
    ServerProcess server({"--dir", directory.path, "--save", "1000 1"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"GET", "b"}).text() == "2");
    client.run({"SET", "b", "3"});
    client.run({"SHUTDOWN", "NOSAVE"});
    CHECK(server.wait_for_end() == 0);
  }
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"GET", "b"}).text() == "2");
  client.run({"SET", "b", "4"});
  client.run({"SHUTDOWN", "SAVE"});
  CHECK(server.wait_for_end() == 0);
  ServerProcess last({"--dir", directory.path});
  REQUIRE(last.ok());
  CHECK(last.connect().run({"GET", "b"}).text() == "4");
}

TEST_CASE("save: BGSAVE writes the keys that were there when it began, though they are flushed") {
  const std::vector<std::string> kFlushes[] = {{"FLUSHALL"}, {"FLUSHDB"}, {"SWAPDB", "0", "1"}};
  for (const std::vector<std::string>& flush : kFlushes) {
    INFO(flush[0]);
    const Directory directory;
    {
      ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"DEBUG", "POPULATE", "200000"});
      client.run({"MULTI"});  // all at once, so that BGSAVE does not end before
      client.run({"BGSAVE"});
      client.run(flush);
      client.run({"SET", "a", "1"});
      CHECK(client.run({"EXEC"}).size() == 3);
      CHECK(bgsave_ended(client));
    }
    ServerProcess server({"--dir", directory.path});
    REQUIRE(server.ok());
    CHECK(server.connect().run({"DBSIZE"}).integer() == 200'000);
  }
}

TEST_CASE("save: BGSAVE writes into the folder that was `dir` when it began") {
  const Directory before, after;
  ServerProcess server({"--dir", before.path, "--enable-protected-configs", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  client.run({"SET", "a", "1"});
  client.append({"BGSAVE"});
  client.append({"CONFIG", "SET", "dir", after.path});
  CHECK(client.answer().text() == "Background saving started");
  CHECK(client.answer().text() == "OK");
  CHECK(bgsave_ended(client));
  CHECK(std::filesystem::exists(before.path + "/dump.rdb"));
  CHECK(std::filesystem::is_empty(after.path));
  CHECK(client.run({"SAVE"}).text() == "OK");
  CHECK(std::filesystem::exists(after.path + "/dump.rdb"));
}

TEST_CASE("save: BGSAVE writes the functions that were there when it began") {
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path});
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"FUNCTION", "LOAD",
                "#!lua name=kept\nredis.register_function('f', function() return 7 end)"});
    client.append({"BGSAVE"});
    client.append({"FUNCTION", "FLUSH"});
    CHECK(client.answer().text() == "Background saving started");
    CHECK(client.answer().text() == "OK");
    CHECK(bgsave_ended(client));
    CHECK(client.run({"FCALL", "f", "0"}).is_error());
  }
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  CHECK(server.connect().run({"FCALL", "f", "0"}).integer() == 7);
}

// Earlier versions stored libraries that this one does not compile.
TEST_CASE("save: a stored library that does not load stops no start, and is not lost") {
  const std::string accepted = "local a = 0 ", refused = "goto a ::a::";
  const std::string code =
      "#!lua name=old\n" + accepted + " redis.register_function('f', function() return 7 end)";
  const Directory directory;
  const Flags flags{"--dir", directory.path, "--rdbchecksum", "no", "--rdbcompression", "no"};
  {
    ServerProcess server(flags);
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    REQUIRE(client.run({"FUNCTION", "LOAD", code}).text() == "old");
    REQUIRE(client.run({"SAVE"}).text() == "OK");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  std::fstream file(directory.path + "/dump.rdb", std::ios::in | std::ios::out | std::ios::binary);
  const std::string bytes{std::istreambuf_iterator<char>(file), {}};
  const size_t at = bytes.find(accepted);
  REQUIRE(at != std::string::npos);
  file.seekp(static_cast<std::streamoff>(at));
  file << refused;
  file.close();
  Flags with_log = flags;
  with_log.insert(with_log.end(), {"--appendonly", "yes"});
  // From dump.rdb, from the one that it saves when it ends, into the AOF, and from there.
  for (const Flags& now : {flags, flags, with_log, with_log}) {
    ServerProcess server(now);
    REQUIRE(server.ok());
    Connection client = server.connect();
    CHECK(client.run({"GET", "a"}).text() == "1");
    const std::string line = client.run({"FUNCTION", "LIST", "WITHCODE"}).line();
    CHECK(line.find("functions, [], library_code, #!lua name=old\n" + refused) !=
          std::string::npos);
    CHECK(server.output().find("the stored library old has no functions now") != std::string::npos);
    CHECK(server.stop(SIGTERM) == 0);
  }
}

TEST_CASE("save: with save points, FLUSHALL empties the file at once") {
  const Directory directory;
  const Flags flags{"--dir", directory.path, "--save", "1000 1000"};
  {
    ServerProcess server(flags);
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SET", "a", "1"});
    CHECK(client.run({"SAVE"}).text() == "OK");
    client.run({"FLUSHALL"});
    CHECK(info_value(client, "default", "rdb_changes_since_last_save") == "0");
    CHECK(server.stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(flags);
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DBSIZE"}).integer() == 0);
}

TEST_CASE("save: a stop while keys are loaded leaves the file as it is") {
  const int kKeys = rounds(500'000);
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"DEBUG", "POPULATE", std::to_string(kKeys)});
    CHECK(client.run({"SAVE"}).text() == "OK");
  }
  const int port = free_port();
  std::thread operates([&] {
    REQUIRE(eventually([&] { return Connection(port).ok(); }));
    Connection(port).run({"SHUTDOWN", "SAVE"});
  });
  const Finished finished = run_program({server_binary(), "--port", std::to_string(port), "--bind",
                                         "127.0.0.1", "--dir", directory.path, "--save", "1000 1"});
  operates.join();
  CHECK(finished.status == 0);
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DBSIZE"}).integer() == kKeys);
}

TEST_CASE("save: a stop just after the data log was turned on waits until that has all keys") {
  const int kKeys = rounds(300'000);
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path, "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"DEBUG", "POPULATE", std::to_string(kKeys)});
    CHECK(client.run({"CONFIG", "SET", "appendonly", "yes"}).text() == "OK");
  }  // SIGTERM
  ServerProcess server({"--dir", directory.path, "--appendonly", "yes"});
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DBSIZE"}).integer() == kKeys);
}

TEST_CASE("save: a server that can't save does not stop when it is asked to") {
  const Directory directory;
  ServerProcess server({"--dir", directory.path, "--save", "1000 1000"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  client.run({"SET", "a", "1"});
  const std::string in_the_way = directory.path + "/temp-" + std::to_string(server.pid()) + ".rdb";
  std::filesystem::create_directory(in_the_way);
  REQUIRE(kill(server.pid(), SIGTERM) == 0);
  CHECK(eventually([&] { return contains(server.output(), "so the server keeps running"); }));
  CHECK(client.run({"GET", "a"}).text() == "1");
  CHECK(client.run({"SHUTDOWN"}).text() == "ERR Errors trying to SHUTDOWN. Check logs.");
  std::filesystem::remove(in_the_way);
}

Finished start_in(const Directory& directory, const Flags& flags) {
  std::vector<std::string> argv = {
      server_binary(), "--port",      "0", "--unixsocket", directory.path + "/socket",
      "--dir",         directory.path};
  argv.insert(argv.end(), flags.begin(), flags.end());
  return run_program(argv);
}

TEST_CASE("save: a file that can't be read stops the start") {
  const Directory directory;
  directory.write("dump.rdb", "not a dump");
  const Finished finished = start_in(directory, {});
  CHECK(finished.status == 1);
  CHECK(contains(finished.output, "dump.rdb: it is not an RDB file; to start "));
}

TEST_CASE("save: fewer databases than the keys use stop the start, which says how many it takes") {
  if (is_redis()) return;
  for (const Flags& kept : {Flags{}, Flags{"--appendonly", "yes", "--log-corrupt", "skip"}}) {
    const Directory directory;
    Flags flags = {"--dir", directory.path};
    flags.insert(flags.end(), kept.begin(), kept.end());
    {
      ServerProcess server(flags);
      REQUIRE(server.ok());
      Connection client = server.connect();
      fill(client);
      CHECK(client.run({"SAVE"}).text() == "OK");
    }
    Flags fewer = kept;
    fewer.insert(fewer.end(), {"--databases", "2"});
    const Finished finished = start_in(directory, fewer);
    CHECK(finished.status == 1);
    CHECK(contains(finished.output,
                   ": it uses database 3, but there are only 2: set `databases` to 4 or more"));
    CHECK_FALSE(contains(finished.output, "log-corrupt"));
    ServerProcess server(flags);
    REQUIRE(server.ok());
    Connection client = server.connect();
    client.run({"SELECT", "3"});
    CHECK(client.run({"GET", "other"}).text() == "database");
  }
}

TEST_CASE("save: while saving fails and there are save points, nobody writes") {
  const Directory directory;
  ServerProcess server({"--dir", directory.path, "--save", "1000 1000"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  client.run({"SET", "a", "1"});
  // The names that the file has while it is written.
  const std::string pid = std::to_string(server.pid()) + ".rdb";
  const std::string in_the_way[] = {directory.path + "/temp-" + pid,
                                    directory.path + "/temp-bgsave-" + pid};
  for (const std::string& path : in_the_way) std::filesystem::create_directory(path);
  CHECK(contains(client.run({"SAVE"}).text(), "Is a directory"));
  client.run({"BGSAVE"});
  CHECK(eventually([&] {
    return info_value(client, "default", "rdb_last_bgsave_status") == "err" &&
           info_value(client, "default", "rdb_bgsave_in_progress") == "0";
  }));
  CHECK(client.run({"SET", "a", "2"}).text().starts_with("MISCONF "));
  CHECK(client.run({"GET", "a"}).text() == "1");
  for (const std::string& path : in_the_way) std::filesystem::remove(path);
  CHECK(client.run({"SAVE"}).text() == "OK");
  CHECK(client.run({"SET", "a", "2"}).text() == "OK");
}

void limit_files(const ServerProcess& server, rlim_t bytes) {
  const rlimit limit{bytes, RLIM_INFINITY};
  REQUIRE(prlimit(server.pid(), RLIMIT_FSIZE, &limit, nullptr) == 0);
}

TEST_CASE("save: a limit on the size of files makes BGSAVE fail, and the server goes on") {
  const Directory directory;
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  Connection client = server.connect();
  for (int i = 0; i < 20'000; i++) client.append({"SET", "key:" + std::to_string(i), "value"});
  for (int i = 0; i < 20'000; i++) client.answer();
  limit_files(server, 100'000);
  client.run({"BGSAVE"});
  CHECK(bgsave_ended(client));
  CHECK(info_value(client, "default", "rdb_last_bgsave_status") == "err");
  CHECK(client.run({"GET", "key:1"}).text() == "value");
  limit_files(server, RLIM_INFINITY);
  CHECK(client.run({"SAVE"}).text() == "OK");
}

TEST_CASE("save: a limit on the size of files makes the data log fail until it is gone") {
  if (is_redis()) return;
  const Directory directory;
  ServerProcess server({"--dir", directory.path, "--appendonly", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  limit_files(server, 100'000);
  const auto write = [&] { return client.run({"SET", "a", std::string(50'000, 'x')}).text(); };
  CHECK(eventually([&] { return write().starts_with("MISCONF "); }));
  CHECK(client.run({"GET", "a"}).text().size() == 50'000);
  limit_files(server, RLIM_INFINITY);
  CHECK(eventually([&] { return write() == "OK"; }));
}

}  // namespace
}  // namespace cobnut::test
