// What a master sends to its replicas, whatever kind they are and however slowly they read.
#include <doctest/doctest.h>

#include <string>
#include <thread>

#include "tests/support/faulty_server.h"
#include "tests/support/folder.h"
#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

const Flags kDebug = {"--enable-debug-command", "yes", "--save", ""};

std::string digest(Connection& client) { return client.run({"DEBUG", "DIGEST"}).text(); }

std::string fact(Connection& client, const std::string& name) {
  return info_value(client, "replication", name);
}

void follow(Connection& replica, const ServerProcess& master) {
  CHECK(replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())}).text() == "OK");
  REQUIRE(eventually([&] { return fact(replica, "master_link_status") == "up"; }));
}

bool are_equal(Connection& master, Connection& replica) {
  return eventually([&] { return digest(master) == digest(replica); });
}

TEST_CASE("a replica that reads slowly gets every byte, and then nothing more is kept for it") {
  // A PING between two readings of the offset would add to the stream.
  const ServerProcess server({"--save", "", "--repl-ping-replica-period", "300"});
  Connection master = server.connect();
  RawSocket replica(server.port());
  CHECK(replica.send("SYNC\r\n"));
  std::string line = replica.read_line();
  while (line.front() == '\n') line.erase(0, 1);
  REQUIRE(line.front() == '$');
  CHECK(replica.read_bytes(std::stoul(line.substr(1))).starts_with("REDIS"));
  const auto offset = [&] { return std::stoll(fact(master, "master_repl_offset")); };
  const int64_t before = offset();
  const std::string value(1 << 20, 'v');
  for (int i = 0; i < 100; i++) CHECK(master.run({"SET", "k", value}).text() == "OK");
  CHECK(eventually([&] { return offset() > before + (100 << 20); }));
  const std::string stream = replica.read_bytes(static_cast<size_t>(offset() - before));
  CHECK(stream.size() == static_cast<size_t>(offset() - before));
  CHECK(stream.ends_with(value + "\r\n"));
  // Afterwards only repl-backlog-size is kept.
  CHECK(eventually([&] { return std::stoll(fact(master, "repl_backlog_histlen")) <= 10 << 20; }));
}

TEST_CASE("a replica has the deadlines of members that its kind knows") {
  const Directory directory;  // redis-server keeps what it gets from its master in a file
  const ServerProcess server(
      {"--enable-debug-command", "yes", "--save", "", "--repl-field-ttl-replicas", "lossy:*"});
  const ServerProcess same(kDebug);
  const ServerProcess other(
      {"--enable-debug-command", "yes", "--save", "", "--dir", directory.path}, 1, redis_binary());
  Connection master = server.connect(), replica = same.connect(), redis = other.connect();
  const std::string at = "33000000000000";  // ms
  const auto add = [&](const std::string& name) {
    master.run({"HSET", "hash " + name, "a", "1", "b", "2"});
    master.run({"HPEXPIREAT", "hash " + name, at, "FIELDS", "1", "a"});
    master.run({"SADD", "set " + name, "a", "b"});
    master.run({"SPEXPIREAT", "set " + name, at, "MEMBERS", "1", "a"});
    master.run({"COPY", "set " + name, "copy " + name});  // its value is sent, and not the command
    CHECK(master.run({"STICK", "set " + name}).integer() == 1);
  };
  add("before");
  follow(replica, server);
  follow(redis, server);  // which does not know these commands, and goes on
  add("after");
  CHECK(are_equal(master, replica));
  CHECK(eventually([&] { return redis.run({"EXISTS", "copy after"}).integer() == 1; }));
  const bool knows_field_deadlines = redis.run({"COMMAND", "DOCS", "HPEXPIRETIME"}).size() > 0;
  for (const std::string name : {"before", "after"}) {
    if (knows_field_deadlines)
      CHECK(redis.run({"HPEXPIRETIME", "hash " + name, "FIELDS", "1", "a"}).part(0)->integer ==
            33000000000000);
    CHECK(replica.run({"HPEXPIRETIME", "hash " + name, "FIELDS", "1", "a"}).part(0)->integer ==
          33000000000000);
    for (const std::string set : {"set ", "copy "})
      CHECK(replica.run({"SPEXPIRETIME", set + name, "MEMBERS", "1", "a"}).part(0)->integer ==
            33000000000000);
    // The digest does not cover STICK, which was the last write.
    CHECK(eventually([&] { return replica.run({"BLESS", "GET", "set " + name}).size() == 1; }));
    // The digest of Redis 7.4 and later covers such a deadline.
    if (knows_field_deadlines) master.run({"HPERSIST", "hash " + name, "FIELDS", "1", "a"});
  }
  CHECK(are_equal(master, redis));
  CHECK(info_value(redis, "errorstats", "errorstat_ERR").empty());
}

TEST_CASE("with appendfsync always, a replica gets only what is on the master's disk") {
  const Directory directory;
  FaultyServer server(directory, "always");
  const ServerProcess other(kDebug);
  Connection master = server->connect(), reader = server->connect(), replica = other.connect();
  master.run({"SET", "k", "old"});
  follow(replica, *server);
  for (int i = 0; i < 100; i++) CHECK(master.run({"SET", "k", std::to_string(i)}).text() == "OK");
  CHECK(eventually([&] { return replica.run({"GET", "k"}).text() == "99"; }));

  const std::string offset = fact(reader, "master_repl_offset");
  server.set(DiskFault::kHangs);
  master.append({"SET", "k", "new"});
  std::thread waits([&] { CHECK(master.answer().text() == "OK"); });
  CHECK(eventually([&] { return fact(reader, "master_repl_offset") != offset; }));
  for (int i = 0; i < 50; i++) CHECK(replica.run({"GET", "k"}).text() == "99");
  server.set(DiskFault::kNone);
  waits.join();
  CHECK(eventually([&] { return replica.run({"GET", "k"}).text() == "new"; }));
}

}  // namespace
}  // namespace cobnut::test
