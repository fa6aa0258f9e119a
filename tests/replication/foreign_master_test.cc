// A replica of other servers: of redis-server 7.0.15, and of a master that does what the test says.
#include <doctest/doctest.h>

#include <algorithm>
#include <csignal>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/master_script.h"
#include "tests/support/raw_socket.h"
#include "tests/support/samples.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

const std::string kId(40, 'a'), kOtherId(40, 'b');

void follow(Connection& replica, int port) {
  CHECK(replica.run({"REPLICAOF", "127.0.0.1", std::to_string(port)}).text() == "OK");
}

std::string fact(Connection& client, const std::string& name) {
  return info_value(client, "replication", name);
}

bool is_up(Connection& replica) {
  return eventually([&] { return fact(replica, "master_link_status") == "up"; });
}

// What a dump.rdb with this key holds.
std::string dump_of(const std::vector<std::string>& request) {
  const Directory directory;
  const ServerProcess server({"--dir", directory.path});
  Connection client = server.connect();
  CHECK(!client.run(request).is_error());
  CHECK(client.run({"SAVE"}).text() == "OK");
  return directory.read("dump.rdb");
}

// ---- a real master

// Without sorted sets: their signature on Redis depends on how a score like 1/3 was written.
void add_samples(Connection& client) {
  std::vector<Sample> all;
  for (auto* const add : {add_strings, add_lists, add_sets, add_hashes, add_streams}) add(all);
  for (const Sample& sample : all) {
    for (const Strings& argv : sample.commands) CHECK(!client.run(argv).is_error());
    CHECK(client.run({"RENAME", "k", sample.name}).text() == "OK");
  }
}

TEST_CASE("a replica of Redis has its keys, and each change") {
  const ServerProcess master({"--save", "", "--enable-debug-command", "yes"}, 1, redis_binary());
  const ServerProcess server({"--enable-debug-command", "yes"});
  Connection to_master = master.connect(), replica = server.connect();
  add_samples(to_master);
  replica.run({"SET", "old", "gone after the sync"});
  follow(replica, master.port());
  REQUIRE(is_up(replica));
  const auto are_equal = [&] {
    return eventually([&] {
      return to_master.run({"DEBUG", "DIGEST"}).text() == replica.run({"DEBUG", "DIGEST"}).text();
    });
  };
  CHECK(are_equal());
  CHECK(replica.run({"EXISTS", "old"}).integer() == 0);

  to_master.run({"SELECT", "3"});
  for (const char* arg : {"MULTI", "INCR n", "SET k v", "EXEC"}) {
    const std::string line = arg;
    const size_t blank = line.find(' ');
    std::vector<std::string> argv = {line.substr(0, blank)};
    if (blank != std::string::npos) {
      const std::string rest = line.substr(blank + 1);
      argv.push_back(rest.substr(0, rest.find(' ')));
      if (rest.find(' ') != std::string::npos) argv.push_back(rest.substr(rest.find(' ') + 1));
    }
    CHECK(!to_master.run(argv).is_error());
  }
  to_master.run(
      {"EVAL", "redis.call('SET', 'by script', 1) redis.call('SPOP', KEYS[1])", "1", "s"});
  CHECK(are_equal());

  SUBCASE("a link that breaks goes on where it was") {
    CHECK(to_master.run({"CLIENT", "KILL", "TYPE", "replica"}).integer() == 1);
    to_master.run({"SET", "while it was away", "1"});
    CHECK(are_equal());
    CHECK(eventually([&] { return info_value(to_master, "stats", "sync_partial_ok") == "1"; }));
    CHECK(info_value(to_master, "stats", "sync_full") == "1");
  }
  SUBCASE("an expired key stays until the master removes it") {
    to_master.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
    to_master.run({"SET", "short", "1", "PX", "1"});
    CHECK(eventually([&] {
      return replica.run({"SELECT", "3"}).text() == "OK" &&
             replica.run({"DBSIZE"}).integer() == to_master.run({"DBSIZE"}).integer();
    }));
    CHECK(eventually([&] { return replica.run({"GET", "short"}).is_nil(); }));
    const int64_t size = replica.run({"DBSIZE"}).integer();
    // Which removes it there.
    CHECK(eventually([&] { return to_master.run({"GET", "short"}).is_nil(); }));
    CHECK(eventually([&] { return replica.run({"DBSIZE"}).integer() == size - 1; }));
  }
  SUBCASE("a master can wait for it") {
    to_master.run({"SET", "waited for", "1"});
    CHECK(to_master.run({"WAIT", "1", "0"}).integer() == 1);
  }
}

// ---- a master by the book

TEST_CASE("clients read from a replica and may not write to it") {
  MasterScript master;
  const ServerProcess server;
  Connection replica = server.connect(), blocked = server.connect();
  blocked.append({"BLPOP", "list", "0"});
  std::thread waits([&] { CHECK(blocked.answer().text().starts_with("UNBLOCKED")); });
  CHECK(eventually([&] { return info_value(replica, "clients", "blocked_clients") == "1"; }));
  follow(replica, master.port());
  waits.join();
  CHECK(master.accept() == std::vector<std::string>{"PSYNC", "?", "-1"});
  master.send("\n\n");
  master.send_keys(kId, 10, dump_of({"SET", "k", "v"}));
  CHECK(master.read(true) == std::vector<std::string>{"REPLCONF", "ACK", "10"});
  CHECK(replica.run({"GET", "k"}).text() == "v");
  const std::string refused = "READONLY You can't write against a read only replica.";
  CHECK(replica.run({"SET", "k", "w"}).text() == refused);
  CHECK(replica.run({"EVAL", "return redis.pcall('SET', 'k', 'w').err", "0"}).text() == refused);
  CHECK(replica.run({"CONFIG", "SET", "replica-read-only", "no"}).text() == "OK");
  CHECK(replica.run({"SET", "k", "w"}).text() == "OK");
  CHECK(replica.run({"ROLE"}).text(3) == "connected");

  CHECK(replica.run({"REPLICAOF", "NO", "ONE"}).text() == "OK");
  CHECK(fact(replica, "role") == "master");
  CHECK(fact(replica, "master_replid2") == kId);
  CHECK(fact(replica, "second_repl_offset") == "11");
  CHECK(replica.run({"CONFIG", "GET", "replicaof"}).text(1).empty());
}

TEST_CASE("a replica asks for what it lacks, from before a transaction that was cut") {
  MasterScript master;
  const ServerProcess server;
  Connection replica = server.connect();
  follow(replica, master.port());
  master.accept();
  master.send_keys(kId, 100, dump_of({"SET", "k", "v"}));
  const std::string set = request({"SET", "a", "1"});
  master.send(set + request({"MULTI"}) + request({"SET", "b", "1"}));
  master.send("");
  CHECK(eventually([&] { return replica.run({"GET", "a"}).text() == "1"; }));
  master.cut();
  const std::string next = std::to_string(100 + set.size() + 1);
  CHECK(master.accept() == std::vector<std::string>{"PSYNC", kId, next});
  CHECK(replica.run({"EXISTS", "b"}).integer() == 0);

  master.send("+CONTINUE " + kOtherId + "\r\n");
  master.send(set + request({"REPLCONF", "GETACK", "*"}));
  const std::string asked = std::to_string(100 + 2 * set.size());
  for (std::vector<std::string> ack; ack != std::vector<std::string>{"REPLCONF", "ACK", asked};) {
    ack = master.read(true);
    REQUIRE(!ack.empty());
  }
  CHECK(fact(replica, "master_replid") == kOtherId);
}

TEST_CASE("keys that can't be read do not cost the old ones") {
  MasterScript master;
  const ServerProcess server;
  Connection replica = server.connect();
  replica.run({"SET", "old", "1"});
  follow(replica, master.port());
  const std::string good = dump_of({"SET", "k", "v"});
  std::string damaged = good;
  damaged[good.size() / 2] ^= 1;
  SUBCASE("damaged") {}
  SUBCASE("cut") { damaged = good.substr(0, good.size() - 9); }
  SUBCASE("of a type that is not known here") {
    damaged = "REDIS0010" + std::string("\xfe\x00\x07\x01k", 5) + "\xff" + std::string(8, '\0');
  }
  master.accept();
  master.send_keys(kId, 1, damaged);
  CHECK(master.read().empty());  // it closes the connection
  CHECK(replica.run({"GET", "old"}).text() == "1");
  master.accept();
  master.send_keys(kId, 1, good);
  CHECK(is_up(replica));
  CHECK(replica.run({"EXISTS", "old"}).integer() == 0);
}

TEST_CASE("a replica without its master may refuse to answer from old keys") {
  MasterScript master;
  const ServerProcess server({"--replicaof", "127.0.0.1 " + std::to_string(master.port()),
                              "--replica-serve-stale-data", "no"});
  Connection replica = server.connect();
  CHECK(replica.run({"GET", "k"}).text().starts_with("MASTERDOWN"));
  CHECK(replica.run({"INFO"}).text().find("role:slave") != std::string::npos);
  CHECK(replica.run({"CONFIG", "SET", "replica-serve-stale-data", "yes"}).text() == "OK");
  CHECK(replica.run({"GET", "k"}).is_nil());
  CHECK(replica.run({"CONFIG", "SET", "replica-serve-stale-data", "no"}).text() == "OK");
  CHECK(replica.run({"GET", "k"}).text().starts_with("MASTERDOWN"));
  master.accept();
  master.send_keys(kId, 1, dump_of({"SET", "k", "v"}));
  CHECK(is_up(replica));
  CHECK(replica.run({"GET", "k"}).text() == "v");
}

TEST_CASE("while keys are loaded clients get LOADING, and the server can stop") {
  MasterScript master;
  const Directory directory;  // Any later server would load an AOF from the shared directory.
  ServerProcess server({"--dir", directory.path, "--appendonly", "yes"});
  Connection replica = server.connect();
  replica.run({"SET", "old", "1"});
  replica.run({"CONFIG", "SET", "key-load-delay", "2000000000"});
  follow(replica, master.port());
  master.accept();
  master.send_keys(kId, 1, dump_of({"SET", "k", "v"}));
  CHECK(eventually([&] { return replica.run({"GET", "old"}).text().starts_with("LOADING"); }));
  CHECK(info_value(replica, "persistence", "loading") == "1");
  SUBCASE("to the end") {
    replica.run({"CONFIG", "SET", "key-load-delay", "0"});
    CHECK(is_up(replica));
    CHECK(replica.run({"GET", "k"}).text() == "v");
  }
  SUBCASE("stopped") { CHECK(server.stop(SIGTERM) == 0); }
}

}  // namespace
}  // namespace cobnut::test
