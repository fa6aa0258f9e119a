// Clients that wait for keys, over sockets and on all loops: everybody gets an answer, nothing gets
// lost or comes twice, and nothing stays behind.
#include <doctest/doctest.h>

#include <atomic>
#include <mutex>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/linearizability.h"
#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

bool info_has(Connection& asking, const std::string& line) {
  return contains(asking.run({"INFO", "clients"}).text(), line + "\r\n");
}

void check_nothing_left(Connection& asking) {
  CHECK(eventually([&] { return info_has(asking, "blocked_clients:0"); }));
  CHECK(eventually([&] { return info_has(asking, "total_blocking_keys:0"); }));
  CHECK(info_has(asking, "total_blocking_keys_on_nokey:0"));
}

TEST_CASE("blocking: what a client sent before is answered before it waits, the rest after it") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection other = server.connect();
  RawSocket client(server.port());
  REQUIRE(client.send("SET a 1\r\nBLPOP q r 0\r\nGET a\r\n"));
  CHECK(client.read_line() == "+OK\r\n");
  CHECK(eventually([&] { return info_has(other, "total_blocking_keys:2"); }));
  CHECK(other.run({"RPUSH", "r", "x"}).integer() == 1);
  CHECK(client.read_bytes(25) == "*2\r\n$1\r\nr\r\n$1\r\nx\r\n$1\r\n1\r\n");
  check_nothing_left(other);
}

// Only the shards of the key that has something, and of the target of a move, are held then.
TEST_CASE("blocking: clients are served during BGSAVE, whose file has the keys as they were") {
  const Directory directory;
  {
    ServerProcess server({"--dir", directory.path, "--shards", "16"});
    REQUIRE(server.ok());
    Connection other = server.connect();
    RawSocket popper(server.port()), mover(server.port());
    REQUIRE(popper.send("BLPOP a b c d e f 0\r\n"));
    REQUIRE(mover.send("BLMOVE source target LEFT LEFT 0\r\n"));
    CHECK(eventually([&] { return info_has(other, "total_blocking_keys:7"); }));
    for (int i = 0; i < 200; i++) other.run({"SET", std::to_string(i), "in each shard"});
    other.run({"RPUSH", "target", "old"});
    other.run({"CONFIG", "SET", "rdb-key-save-delay", "2000000000"});
    other.run({"BGSAVE"});
    other.run({"RPUSH", "d", "x"});
    other.run({"RPUSH", "source", "y"});
    CHECK(popper.read_bytes(18) == "*2\r\n$1\r\nd\r\n$1\r\nx\r\n");
    CHECK(mover.read_bytes(7) == "$1\r\ny\r\n");
    CHECK(info_value(other, "persistence", "rdb_bgsave_in_progress") == "1");
    other.run({"CONFIG", "SET", "rdb-key-save-delay", "0"});
    CHECK(eventually([&] { return info_value(other, "persistence", "rdb_saves") == "1"; }));
  }
  ServerProcess server({"--dir", directory.path});
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DBSIZE"}).integer() == 201);
  CHECK(server.connect().run({"LLEN", "target"}).integer() == 1);
}

// Consumers that give up, are unblocked or wait on, against producers on all loops.
TEST_CASE("blocking: each element comes to exactly one client") {
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  constexpr int kProducers = 3, kConsumers = 9;
  const int each = rounds(3000);
  std::mutex mutex;
  std::multiset<std::string> got;
  std::atomic<int> producing{kProducers};
  in_threads(kProducers + kConsumers + 1, [&](int me) {
    Connection client = server.connect();
    std::mt19937 random(static_cast<unsigned>(me));
    const auto key = [&] { return "queue:" + std::to_string(random() % 5); };
    if (me < kProducers) {
      for (int i = 0; i < each; i++)
        client.run({random() % 2 ? "RPUSH" : "LPUSH", key(), std::to_string(me * each + i)});
      producing--;
    } else if (me < kProducers + kConsumers) {
      for (bool last = false; !last;) {
        last = producing == 0;  // then everything is there, and one empty look is enough
        const Answer answer = client.run({"BLPOP", key(), key(), "queue:0", "queue:1", "queue:2",
                                          "queue:3", "queue:4", random() % 2 ? "0.001" : "0.05"});
        REQUIRE(!answer.is_error());
        if (answer.is_nil()) continue;
        last = false;
        const std::lock_guard<std::mutex> lock(mutex);
        got.insert(answer.text(1));
      }
    } else {
      while (producing > 0)
        client.run({"CLIENT", "UNBLOCK", std::to_string(random() % (kProducers + kConsumers + 3))});
    }
  });
  Connection asking = server.connect();
  for (int i = 0; i < 5; i++) {  // UNBLOCK may have made the last look a short one
    const Answer left = asking.run({"LRANGE", "queue:" + std::to_string(i), "0", "-1"});
    for (size_t j = 0; j < left.size(); j++) got.insert(left.text(j));
  }
  CHECK(got.size() == static_cast<size_t>(kProducers * each));
  CHECK(std::set<std::string>(got.begin(), got.end()).size() == got.size());
  check_nothing_left(asking);
}

// A move leaves its element in one of the lists, whatever becomes of the client.
TEST_CASE("blocking: moves lose nothing when clients are killed or leave") {
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  constexpr int kMovers = 6;
  const int elements = rounds(4000);
  std::atomic<bool> done{false};
  Connection pusher = server.connect(), killer = server.connect();
  const int64_t movers_from = killer.run({"CLIENT", "ID"}).integer() + 1;
  in_threads(kMovers + 2, [&](int me) {
    std::mt19937 random(static_cast<unsigned>(me));
    if (me == kMovers) {
      for (int i = 0; i < elements; i++) pusher.run({"RPUSH", "in", std::to_string(i)});
      CHECK(eventually([&] { return pusher.run({"EXISTS", "in", "middle"}).integer() == 0; }));
      done = true;
    } else if (me == kMovers + 1) {
      while (!done) {
        killer.run({"CLIENT", "KILL", "ID", std::to_string(movers_from + random() % 200)});
        killer.run({"CLIENT", "LIST"});
      }
    } else {
      Connection client = server.connect();
      const bool first = me % 2 == 0;
      while (!done) {
        if (!client.ok() || random() % 50 == 0) client = server.connect();
        client.run(
            {"BLMOVE", first ? "in" : "middle", first ? "middle" : "out", "LEFT", "RIGHT", "0.01"});
      }
    }
  });
  Connection asking = server.connect();
  const Answer out = asking.run({"LRANGE", "out", "0", "-1"});
  std::set<std::string> different;
  for (size_t i = 0; i < out.size(); i++) different.insert(out.text(i));
  CHECK(out.size() == static_cast<size_t>(elements));
  CHECK(different.size() == out.size());
  check_nothing_left(asking);
}

TEST_CASE("blocking: at maxmemory a client that waits to move something is refused") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection control = server.connect();
  RawSocket moves(server.port()), pops(server.port());
  control.run({"RPUSH", "list", "a"});
  control.run({"RPUSH", "more", "b"});
  REQUIRE(moves.send("BLMOVE key out LEFT LEFT 0\r\n"));
  REQUIRE(eventually([&] { return info_has(control, "blocked_clients:1"); }));
  REQUIRE(pops.send("BLPOP key 0\r\n"));
  REQUIRE(eventually([&] { return info_has(control, "blocked_clients:2"); }));
  CHECK(control.run({"CONFIG", "SET", "maxmemory", "1"}).text() == "OK");
  CHECK(control.run({"RENAME", "list", "key"}).text() == "OK");  // needs no memory
  CHECK(moves.read_line().starts_with("-OOM "));
  CHECK(pops.read_bytes(20) == "*2\r\n$3\r\nkey\r\n$1\r\na\r\n");  // it comes next
  control.run({"RENAME", "more", "key"});
  REQUIRE(moves.send("BLMOVE key out LEFT LEFT 0\r\n"));
  CHECK(moves.read_line().starts_with("-OOM "));
  CHECK(control.run({"EXISTS", "key", "out"}).integer() == 1);
}

TEST_CASE("blocking: nothing stays behind after many short waits and disconnects") {
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  constexpr int kClients = 8;
  in_threads(kClients, [&](int me) {
    Connection client = server.connect();
    for (int i = 0; i < rounds(10'000) / kClients; i++) {
      if ((i + me) % 8 == 0) {
        RawSocket leaves(server.port());
        leaves.send("BLPOP a b 0\r\n");
        continue;
      }
      REQUIRE(client.run({"BLPOP", "a", "b", "0.001"}).is_nil());
    }
  });
  Connection asking = server.connect();
  check_nothing_left(asking);
}

// A list of at most one element is a register: a pop compares it and empties it, and who has popped
// puts another value there.
TEST_CASE("blocking: histories are linearizable") {
  using linearizability::Kind;
  using linearizability::Operation;
  ServerProcess server({}, 4);
  REQUIRE(server.ok());
  constexpr int kClients = 5;
  std::vector<std::vector<Operation>> histories(kClients);
  const auto now = [] { return std::chrono::steady_clock::now().time_since_epoch().count(); };
  in_threads(kClients, [&](int me) {
    Connection client = server.connect();
    std::mt19937 random(static_cast<unsigned>(me));
    std::vector<Operation>& history = histories[static_cast<size_t>(me)];
    int64_t value = me * 1'000'000;
    std::string mine = me < 2 ? "token:" + std::to_string(me) : "";  // the list that it may fill
    for (int i = 0; i < rounds(2000) || !mine.empty(); i++) {
      Operation operation{.client = me, .key = mine, .called = now()};
      if (!mine.empty()) {
        client.run({"RPUSH", mine, std::to_string(++value)});
        operation.kind = Kind::kWrite;
        operation.argument = value;
        mine.clear();
      } else if (random() % 4 == 0) {
        operation.key = "token:" + std::to_string(random() % 2);
        const Answer seen = client.run({"LINDEX", operation.key, "0"});
        if (!seen.is_nil()) operation.result = std::stoll(seen.text());
      } else {
        const Answer popped = client.run({"BLPOP", "token:0", "token:1", "0.01"});
        if (popped.is_nil()) continue;
        operation.key = mine = popped.text(0);
        operation.kind = Kind::kCompareAndSet;
        operation.expected = std::stoll(popped.text(1));
        operation.result = 1;
      }
      operation.returned = now();
      history.push_back(operation);
    }
  });
  std::vector<Operation> all;
  for (const auto& history : histories) all.insert(all.end(), history.begin(), history.end());
  const linearizability::Verdict verdict = linearizability::check(all);
  CHECK_MESSAGE(verdict.answer == linearizability::Answer::kYes, verdict.explain);
}

}  // namespace
}  // namespace cobnut::test
