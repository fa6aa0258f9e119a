// MULTI, EXEC and WATCH: all or nothing for everybody else, whatever shards the keys live in.
#include <doctest/doctest.h>

#include <atomic>
#include <sstream>
#include <string>
#include <vector>

#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

using Argv = std::vector<std::string>;

std::string run_line(Connection& client, const std::string& line) {
  std::istringstream in(line);
  Argv argv;
  for (std::string arg; in >> arg;) argv.push_back(arg);
  return client.run(argv).line();
}

TEST_CASE("transaction: replies of each step, and of what is refused") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection client = server.connect();
  const std::vector<std::pair<std::string, std::string>> steps = {
      {"EXEC", "ERR EXEC without MULTI"},
      {"DISCARD", "ERR DISCARD without MULTI"},
      {"MULTI", "OK"},
      {"SET a 1", "QUEUED"},
      {"INCR a", "QUEUED"},
      {"LPUSH a x", "QUEUED"},
      {"PING", "QUEUED"},
      {"EXEC",
       "[OK, 2, WRONGTYPE Operation against a key holding the wrong kind of value, PONG, ]"},
      {"MULTI", "OK"},
      {"EXEC", "[]"},
      {"MULTI", "OK"},
      {"SET a 5", "QUEUED"},
      {"DISCARD", "OK"},
      {"GET a", "2"},
      // What is refused while it is queued makes EXEC refuse.
      {"MULTI", "OK"},
      {"SET a 7", "QUEUED"},
      {"GET", "ERR wrong number of arguments for 'get' command"},
      {"EXEC", "EXECABORT Transaction discarded because of previous errors."},
      // These two fail by themselves, and the transaction goes on.
      {"MULTI", "OK"},
      {"SET counter 1", "QUEUED"},
      {"MULTI", "ERR MULTI calls can not be nested"},
      {"WATCH a", "ERR WATCH inside MULTI is not allowed"},
      {"INCR counter", "QUEUED"},
      {"EXEC", "[OK, 2, ]"},
      {"EXEC now",
       "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"},
      {"MULTI", "OK"},
      {"SET a 8", "QUEUED"},
      {"EXEC now",
       "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"},
      {"EXEC", "ERR EXEC without MULTI"},
      {"GET a", "2"},
      {"MULTI", "OK"},
      {"MONITOR", "QUEUED"},
      {"EXEC", "[ERR MONITOR isn't allowed for DENY BLOCKING client, ]"},
      {"MULTI", "OK"},
      {"RESET", "RESET"},
      {"PING", "PONG"},
  };
  for (const auto& step : steps) {
    CAPTURE(step.first);
    CHECK(run_line(client, step.first) == step.second);
  }
}

TEST_CASE("transaction: a pipeline goes on with keys after it has left a mode") {
  ServerProcess server;
  REQUIRE(server.ok());
  RawSocket client(server.port());
  for (const std::string left : {"MULTI\r\nGET a\r\nRESET\r\n", "MULTI\r\nGET a\r\nDISCARD\r\n",
                                 "SUBSCRIBE c\r\nRESET\r\n", "SUBSCRIBE c\r\nUNSUBSCRIBE\r\n"}) {
    CAPTURE(left);
    REQUIRE(client.send(left + "GET a\r\nMGET a b\r\nRESET\r\nPING in-step\r\n"));
    std::string last;
    while (last != "in-step\r\n" && !(last = client.read_line()).empty()) CHECK(last[0] != '-');
    CHECK(last == "in-step\r\n");
  }
}

TEST_CASE("transaction: commands of the connection take effect inside and after it") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection client = server.connect();
  for (const std::string line :
       {"MULTI", "SET k zero", "SELECT 1", "SET k one", "CLIENT SETNAME me", "WAIT 1 0"})
    run_line(client, line);
  CHECK(run_line(client, "EXEC") == "[OK, OK, OK, OK, 0, ]");
  CHECK(run_line(client, "GET k") == "one");
  CHECK(run_line(client, "CLIENT GETNAME") == "me");
  CHECK(run_line(client, "SELECT 0") == "OK");
  CHECK(run_line(client, "GET k") == "zero");
}

// Each kind of change against a watched key. `other` changes it, on another connection.
TEST_CASE("transaction: WATCH misses no change, and sees none where there is none") {
  ServerProcess server({"--enable-debug-command", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect(), other = server.connect();
  struct Case {
    std::string change;
    bool seen;
  };
  const std::vector<Case> cases = {
      {"SET w 1", true},        {"DEL w", true},      {"APPEND w x", true},
      {"EXPIRE w 100", true},   {"RENAME w v", true}, {"RENAME v w", true},
      {"FLUSHDB", true},        {"FLUSHALL", true},   {"SWAPDB 0 1", true},
      {"GET w", false},         {"SET v 1", false},   {"DEL nothing", false},
      {"PEXPIRE w 1", true},    {"COPY v w", false},  {"COPY v w REPLACE", true},
      {"SETRANGE w 0 x", true}, {"SETNX w x", false},
  };
  for (const Case& each : cases) {
    CAPTURE(each.change);
    run_line(other, "FLUSHALL");
    run_line(other, "MSET w 1 v 2");
    CHECK(run_line(client, "WATCH w other") == "OK");
    run_line(other, each.change);
    run_line(client, "MULTI");
    run_line(client, "PING");
    CHECK(run_line(client, "EXEC") == (each.seen ? "nil" : "[PONG, ]"));
  }
  // A key that is not there is not changed by emptying the database, or by another database.
  run_line(other, "FLUSHALL");
  for (const std::string change : {"FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "SWAPDB 2 3"}) {
    CAPTURE(change);
    run_line(client, "WATCH w");
    run_line(other, change);
    run_line(client, "MULTI");
    CHECK(run_line(client, "EXEC") == "[]");
  }
  // The client's own changes count, and UNWATCH forgets them.
  run_line(client, "WATCH w");
  run_line(client, "SET w 1");
  run_line(client, "MULTI");
  CHECK(run_line(client, "EXEC") == "nil");
  run_line(client, "WATCH w");
  run_line(client, "SET w 2");
  CHECK(run_line(client, "UNWATCH") == "OK");
  run_line(client, "MULTI");
  CHECK(run_line(client, "EXEC") == "[]");
}

TEST_CASE("transaction: a watched key that expires has changed, also if nobody looks at it") {
  ServerProcess server({"--enable-debug-command", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect(), other = server.connect();
  REQUIRE(run_line(other, "DEBUG SET-ACTIVE-EXPIRE 0") == "OK");
  // EXISTS shows that the key was there when it was watched, and had not expired yet.
  REQUIRE(eventually([&] {
    client.append({"UNWATCH"});
    client.append({"SET", "w", "1", "PX", "200"});
    client.append({"WATCH", "w"});
    client.append({"EXISTS", "w"});
    for (int i = 0; i < 3; i++) REQUIRE(client.answer().text() == "OK");
    return client.answer().integer() == 1;
  }));
  REQUIRE(run_line(other, "DEBUG SLEEP 0.25") == "OK");
  run_line(client, "MULTI");
  CHECK(run_line(client, "EXEC") == "nil");
}

TEST_CASE("transaction: transfers between accounts never show in the sum") {
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  constexpr int kAccounts = 8;
  const auto account = [](int i) { return "account:" + std::to_string(i); };
  Argv accounts{"MGET"};
  for (int i = 0; i < kAccounts; i++) {
    accounts.push_back(account(i));
    REQUIRE(server.connect().run({"SET", account(i), "100"}).text() == "OK");
  }
  std::atomic<int> wrong{0}, refused{0};
  in_threads(6, [&](int me) {
    Connection client = server.connect();
    unsigned random = static_cast<unsigned>(me) + 7;
    for (int round = 0; round < rounds(3000); round++) {
      random = random * 1664525 + 1013904223;
      const int from = static_cast<int>(random >> 8) % kAccounts;
      const int to = (from + 1 + static_cast<int>(random >> 20) % (kAccounts - 1)) % kAccounts;
      if (me < 3) {  // blind transfers, in one pipeline
        client.append({"MULTI"});
        client.append({"DECR", account(from)});
        client.append({"INCR", account(to)});
        client.append({"EXEC"});
        for (int i = 0; i < 3; i++) client.answer();
        if (client.answer().size() != 2) wrong++;
      } else if (me == 3) {  // a transfer that reads first: optimistic locking
        client.run({"WATCH", account(from), account(to)});
        const int64_t has = std::stoll(client.run({"GET", account(from)}).text());
        const int64_t gets = std::stoll(client.run({"GET", account(to)}).text());
        client.run({"MULTI"});
        client.run({"SET", account(from), std::to_string(has - 1)});
        client.run({"SET", account(to), std::to_string(gets + 1)});
        refused += client.run({"EXEC"}).is_nil();
      } else {
        Answer all = me == 4 ? client.run(accounts) : Answer(nullptr);
        if (me == 5) {
          client.run({"MULTI"});
          client.run(accounts);
          const Answer exec = client.run({"EXEC"});
          int64_t sum = 0;
          for (size_t i = 0; i < exec.part(0)->elements; i++)
            sum += std::stoll(exec.part(0)->element[i]->str);
          if (sum != 100 * kAccounts) wrong++;
          continue;
        }
        int64_t sum = 0;
        for (size_t i = 0; i < all.size(); i++) sum += std::stoll(all.text(i));
        if (sum != 100 * kAccounts) wrong++;
      }
    }
  });
  CHECK(wrong.load() == 0);
}

TEST_CASE("transaction: clients that leave in the middle leave no watch behind") {
  ServerProcess server;
  REQUIRE(server.ok());
  for (int i = 0; i < rounds(500); i++) {
    Connection client = server.connect();
    client.run({"WATCH", "a" + std::to_string(i % 7), "b", "c"});
    if (i % 3 == 0) client.run({"MULTI"});
    if (i % 3 == 1) client.run({"UNWATCH"});
  }
  Connection client = server.connect();
  CHECK(eventually([&] {
    return contains(client.run({"INFO", "clients"}).text(), "watching_clients:0");
  }));
  CHECK(eventually([&] {
    return contains(client.run({"INFO", "clients"}).text(), "total_watched_keys:0");
  }));
}

}  // namespace
}  // namespace cobnut::test
