// The keys of redis-server, taken over from its append-only files.
#include <doctest/doctest.h>

#include <filesystem>
#include <string>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

void fill(Connection& client, const std::string& mark) {
  const std::vector<std::vector<std::string>> requests = {
      {"SET", "text" + mark, "value"},
      {"SET", "late" + mark, "x", "EX", "1000"},
      {"INCRBY", "number", "41"},
      {"MULTI"},
      {"RPUSH", "list", "a", "b", mark},
      {"LMOVE", "list", "other list", "LEFT", "RIGHT"},
      {"EXEC"},
      {"HSET", "hash", "f" + mark, "1", "g", "2"},
      {"SADD", "set", "a", "b", "c", "7", mark},
      {"SPOP", "set"},
      {"ZADD", "zset", "1.5", "m", "2", "n" + mark},
      {"XADD", "stream", "*", "f", "v"},
      {"XGROUP", "CREATE", "stream", "group" + mark, "0"},
      {"XREADGROUP", "GROUP", "group" + mark, "me", "STREAMS", "stream", ">"},
      {"RENAME", "text" + mark, "renamed"},
      {"EVAL", "redis.call('SET', KEYS[1], 'script')", "1", "s" + mark},
      {"SELECT", "3"},
      {"SET", "other" + mark, "database"},
      {"SELECT", "0"},
  };
  for (const std::vector<std::string>& request : requests) {
    CAPTURE(request[0]);
    CHECK_FALSE(client.run(request).is_error());
  }
}

TEST_CASE("import: the first start with appendonly has the keys of redis-server") {
  if (is_redis()) return;
  for (const char* preamble : {"yes", "no"}) {
    CAPTURE(preamble);
    const Directory directory;
    std::string digest;
    {
      ServerProcess redis({"--dir", directory.path, "--appendonly", "yes", "--save", "",
                           "--aof-use-rdb-preamble", preamble, "--enable-debug-command", "yes"},
                          1, redis_binary());
      REQUIRE(redis.ok());
      Connection client = redis.connect();
      fill(client, "1");
      REQUIRE_FALSE(client.run({"BGREWRITEAOF"}).is_error());
      REQUIRE(eventually([&] {
        return contains(client.run({"INFO", "persistence"}).text(), "aof_rewrite_in_progress:0");
      }));
      fill(client, "2");
      digest = client.run({"DEBUG", "DIGEST"}).text();
    }
    // Once from its files, then from the log, which has changed since.
    for (const char* const mark : {"3", "4"}) {
      ServerProcess server(
          {"--dir", directory.path, "--appendonly", "yes", "--enable-debug-command", "yes"});
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"DEBUG", "DIGEST"}).text() == digest);
      CHECK(client.run({"XPENDING", "stream", "group1"}).part(0)->integer == 1);
      fill(client, mark);
      digest = client.run({"DEBUG", "DIGEST"}).text();
    }
    CHECK(std::filesystem::exists(directory.path + "/appendonlydir/appendonly.aof.manifest"));
  }
}

// Otherwise XAUTOCLAIM would give the job to a second worker.
TEST_CASE("import: times that redis-server's commands take from the clock are those of today") {
  if (is_redis()) return;
  const Directory directory;
  {
    ServerProcess redis({"--dir", directory.path, "--appendonly", "yes", "--save", ""}, 1,
                        redis_binary());
    REQUIRE(redis.ok());
    Connection client = redis.connect();
    client.run({"XADD", "jobs", "1-1", "job", "a"});
    client.run({"XGROUP", "CREATE", "jobs", "g", "0"});
    CHECK(client.run({"XREADGROUP", "GROUP", "g", "w", "STREAMS", "jobs", ">"}).size() == 1);
  }
  std::ofstream(directory.path + "/appendonlydir/appendonly.aof.1.incr.aof", std::ios::app)
      << "*4\r\n$5\r\nSETEX\r\n$4\r\nlate\r\n$4\r\n9999\r\n$1\r\nx\r\n"
      << "*5\r\n$4\r\nXADD\r\n$3\r\nnew\r\n$1\r\n*\r\n$1\r\nf\r\n$1\r\nv\r\n";
  ServerProcess server({"--dir", directory.path, "--appendonly", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  constexpr int64_t kHourMs = 3'600'000;
  const Answer pending = client.run({"XPENDING", "jobs", "g", "-", "+", "10"});
  REQUIRE(pending.size() == 1);
  CHECK(pending.part(0)->element[2]->integer < kHourMs);
  const Answer consumers = client.run({"XINFO", "CONSUMERS", "jobs", "g"});
  REQUIRE(consumers.size() == 1);
  CHECK(consumers.part(0)->element[5]->integer < kHourMs);  // idle
  CHECK(client.run({"TTL", "late"}).integer() > 9000);
  const Answer added = client.run({"XRANGE", "new", "-", "+"});
  REQUIRE(added.size() == 1);
  CHECK(std::stoll(added.part(0)->element[0]->str) > 1'700'000'000'000);
}

// A link to itself fails for every user, as a directory without permission does for most.
TEST_CASE("import: files of redis-server that can't be looked at are no reason to start empty") {
  if (is_redis()) return;
  const auto start = [](const Directory& directory) {
    return run_program({server_binary(), "--port", std::to_string(free_port()), "--bind",
                        "127.0.0.1", "--dir", directory.path, "--appendonly", "yes"});
  };
  for (const std::string name : {"appendonlydir", "appendonly.aof"}) {
    const Directory directory;
    std::filesystem::create_symlink(name, directory.path + "/" + name);
    const Finished run = start(directory);
    CHECK(run.status == 1);
    CHECK(contains(run.output, "cannot look for " + directory.path + "/" + name));
  }
  const Directory directory;
  std::filesystem::create_directory(directory.path + "/appendonlydir");
  directory.write("appendonlydir/appendonly.aof.manifest", "");
  const Finished run = start(directory);
  CHECK(run.status == 1);
  CHECK(contains(run.output, "it names no file to read"));
}

// As on Redis: there is nothing to load, and nothing to save to.
TEST_CASE("import: a start without the name of a dump.rdb") {
  for (const char* const log : {"no", "yes"}) {
    const Directory directory;
    for (int start = 0; start < 2; start++) {
      ServerProcess server({"--dir", directory.path, "--dbfilename", "", "--appendonly", log});
      REQUIRE(server.ok());
      Connection client = server.connect();
      CHECK(client.run({"DBSIZE"}).integer() == (start == 1 && *log == 'y' ? 1 : 0));
      CHECK(client.run({"SET", "a", "1"}).text() == "OK");
      CHECK(client.run({"SAVE"}).is_error());
      CHECK(client.run({"CONFIG", "GET", "dbfilename"}).text(1).empty());
    }
  }
}

}  // namespace
}  // namespace cobnut::test
