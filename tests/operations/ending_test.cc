// The beginning and the end of the process as clients see them: a case for each state of the table
// in src/PROCESS.md, with clients that never pause.
#include <doctest/doctest.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/faulty_server.h"
#include "tests/support/folder.h"
#include "tests/support/logged_server.h"
#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// Clients that never pause. Each counts a key of its own up until the server is gone.
class Counters {
 public:
  explicit Counters(int port) {
    for (size_t i = 0; i < kClients; i++) {
      threads_.emplace_back([this, port, i] {
        Connection client(port);
        for (;;) {
          const Answer answer = client.run({"INCR", name(i)});
          if (!answer.ok()) return;
          if (!answer.is_error()) last_[i] = answer.integer();
        }
      });
    }
  }
  ~Counters() { join(); }
  Counters(const Counters&) = delete;
  Counters& operator=(const Counters&) = delete;

  bool all_count() const {
    return std::ranges::all_of(last_, [](const auto& last) { return last > 0; });
  }
  int64_t sum() const {
    int64_t sum = 0;
    for (const auto& last : last_) sum += last;
    return sum;
  }
  void join() {
    for (std::thread& thread : threads_) {
      if (thread.joinable()) thread.join();
    }
  }
  // After the server has started again: what they were told is there. The end may have cost them
  // the reply to one more.
  void check(Connection& client) {
    join();
    for (size_t i = 0; i < kClients; i++) {
      const int64_t kept = std::stoll("0" + client.run({"GET", name(i)}).text());
      CHECK(kept >= last_[i]);
      CHECK(kept <= last_[i] + 1);
    }
  }

 private:
  static constexpr size_t kClients = 4;
  static std::string name(size_t i) { return "counter " + std::to_string(i); }
  std::atomic<int64_t> last_[kClients] = {};
  std::vector<std::thread> threads_;
};

// ---- data are read, and reading has failed

// A start that waits at its first key until go_on().
class HeldStart {
 public:
  HeldStart(const Directory& directory, const Flags& flags) : port_(free_port()) {
    std::vector<std::string> argv = {server_binary(),
                                     "--port",
                                     std::to_string(port_),
                                     "--bind",
                                     "127.0.0.1",
                                     "--threads",
                                     "2",
                                     "--dir",
                                     directory.path,
                                     "--save",
                                     "1000 1",
                                     "--enable-debug-command",
                                     "yes",
                                     "--key-load-delay",
                                     "2000000000"};
    argv.insert(argv.end(), flags.begin(), flags.end());
    thread_ = std::thread([this, argv] { finished_ = run_program(argv); });
    REQUIRE(eventually([this] {
      Connection client(port_);
      return client.ok() && client.run({"PING"}).text().starts_with("LOADING ");
    }));
  }
  ~HeldStart() { wait_for_end(); }
  HeldStart(const HeldStart&) = delete;
  HeldStart& operator=(const HeldStart&) = delete;

  int port() const { return port_; }
  void go_on() const {
    CHECK(Connection(port_).run({"CONFIG", "SET", "key-load-delay", "0"}).text() == "OK");
  }
  const Finished& wait_for_end() {
    if (thread_.joinable()) thread_.join();
    return finished_;
  }

 private:
  const int port_;
  Finished finished_;
  std::thread thread_;
};

using Requests = std::vector<std::vector<std::string>>;
const Requests kReads = {{"PING"}, {"GET", "a"}, {"SAVE"}};
const Requests kWrites = {
    {"SET", "a", "lost"},  {"BGSAVE"},
    {"FLUSHALL"},          {"BGREWRITEAOF"},
    {"DEBUG", "RELOAD"},   {"BLPOP", "l", "0"},
    {"FUNCTION", "FLUSH"}, {"EVAL", "return redis.call('SET', 'a', 'lost')", "1", "a"}};

// Asks these again and again until the server is gone, or serves. Counts those that are refused.
void ask_while_reading(int port, const Requests& requests, bool will_serve,
                       std::atomic<int>& refused) {
  Connection client(port);
  for (;;) {
    for (const std::vector<std::string>& argv : requests) {
      const Answer answer = client.run(argv);
      if (!answer.ok()) return;
      if (will_serve && !answer.text().starts_with("LOADING ")) {
        CHECK(client.run({"PING"}).text() == "PONG");
        return;
      }
      CAPTURE(argv[0]);
      CHECK(answer.text().starts_with("LOADING "));
      refused++;
    }
  }
}

void save_keys(const Directory& directory, const Flags& flags, const std::string& keys) {
  Flags all = {"--dir", directory.path, "--enable-debug-command", "yes"};
  all.insert(all.end(), flags.begin(), flags.end());
  ServerProcess server(all);
  REQUIRE(server.ok());
  Connection client = server.connect();
  CHECK(client.run({"SET", "a", "kept"}).text() == "OK");
  CHECK(client.run({"DEBUG", "POPULATE", keys}).text() == "OK");
  client.run({"SELECT", "3"});
  CHECK(client.run({"SET", "b", "kept"}).text() == "OK");
  CHECK(client.run({"SAVE"}).text() == "OK");
}

TEST_CASE("ending: while data are read, -LOADING for all that could see or change them") {
  if (is_redis()) return;
  for (const Flags& kept : {Flags{}, Flags{"--appendonly", "yes"}}) {
    CAPTURE(kept.size());
    const Directory directory;
    save_keys(directory, kept, "100");
    const std::string before = directory.read("dump.rdb");
    HeldStart start(directory, kept);
    std::atomic<int> refused{0};
    std::thread asks([&] { ask_while_reading(start.port(), kReads, true, refused); });
    Connection client(start.port());
    CHECK(info_value(client, "persistence", "loading") == "1");
    CHECK(client.run({"CONFIG", "SET", "dir", "/"}).is_error());
    CHECK(client.run({"SHUTDOWN", "ABORT"}).text() == "ERR No shutdown in progress.");
    for (const std::vector<std::string>& argv : kWrites) {
      CAPTURE(argv[0]);
      CHECK(client.run(argv).text().starts_with("LOADING "));
    }
    client.run({"MULTI"});
    CHECK(client.run({"SET", "a", "lost"}).text().starts_with("LOADING "));
    CHECK(client.run({"EXEC"}).text().starts_with("EXECABORT "));
    CHECK(directory.read("dump.rdb") == before);
    CHECK(eventually([&] { return refused > 0; }));
    start.go_on();
    asks.join();
    CHECK(client.run({"GET", "a"}).text() == "kept");
    CHECK(client.run({"DBSIZE"}).integer() == 101);
    client.run({"SHUTDOWN", "NOSAVE"});
    CHECK(start.wait_for_end().status == 0);
  }
}

TEST_CASE("ending: when data can't be read, clients get -LOADING to the end, and no file changes") {
  if (is_redis()) return;
  const Directory directory;
  save_keys(directory, {}, "100");
  const std::string before = directory.read("dump.rdb");
  // What is wrong comes after the first key: there is no such database.
  HeldStart start(directory, {"--databases", "2"});
  Requests requests = kReads;
  requests.insert(requests.end(), kWrites.begin(), kWrites.end());
  std::atomic<int> refused{0};
  std::vector<std::thread> ask;
  for (int i = 0; i < 4; i++)
    ask.emplace_back([&] { ask_while_reading(start.port(), requests, false, refused); });
  CHECK(eventually([&] {  // they are connected
    Connection client(start.port());
    return std::stoi(info_value(client, "clients", "connected_clients")) >= 5;
  }));
  CHECK(eventually([&] { return refused > 0; }));
  start.go_on();
  for (std::thread& thread : ask) thread.join();
  CHECK(start.wait_for_end().status == 1);
  CHECK(directory.read("dump.rdb") == before);
}

// ---- the server stops, and waits for scripts

bool says(const ServerProcess& server, const std::string& text) {
  return eventually([&] { return contains(server.output(), text); });
}

// Moves 10 from A to B, and yields in the middle until somebody has subscribed to "go".
class Move {
 public:
  Move(const ServerProcess& server, bool in_exec) : socket_(server.port()) {
    Connection client = server.connect();
    CHECK(client.run({"MSET", "A", "50", "B", "50"}).text() == "OK");
    const std::string rests =
        "redis.log(redis.LOG_WARNING, 'the move rests') "
        "while redis.call('PUBSUB', 'NUMSUB', 'go')[2] == 0 do end ";
    if (in_exec) {
      socket_.send("MULTI\r\nDECRBY A 10\r\n" + request({"EVAL", rests, "0"}) +
                   "INCRBY B 10\r\nEXEC\r\n");
    } else {
      socket_.send(request({"EVAL",
                            "redis.call('DECRBY', KEYS[1], 10) " + rests +
                                "return redis.call('INCRBY', KEYS[2], 10)",
                            "2", "A", "B"}));
    }
    // CLIENT LIST would show the command before it has its shards, when a stop can still pass it.
    CHECK(says(server, "the move rests"));
  }

 private:
  RawSocket socket_;
};

std::string accounts(Connection& client) { return client.run({"MGET", "A", "B"}).line(); }

void expect_pongs(int port) {
  for (int i = 0; i < 4; i++) {  // on both loops
    Connection client(port);
    CHECK(client.run({"PING"}).text() == "PONG");
  }
}

const std::vector<Flags> kWaysToKeep = {{"--appendonly", "yes"}, {"--save", "1000 1"}};

Flags kept_in(const Directory& directory, const Flags& way) {
  // No script is slow, so nobody gets -BUSY.
  Flags flags = {"--dir", directory.path, "--busy-reply-threshold", "0"};
  flags.insert(flags.end(), way.begin(), way.end());
  return flags;
}

TEST_CASE("ending: a stop waits for a script or a transaction, and keeps all that was answered") {
  if (is_redis()) return;
  for (const Flags& way : kWaysToKeep) {
    for (const bool by_signal : {true, false}) {
      CAPTURE(way[0]);
      CAPTURE(by_signal);
      const Directory directory;
      ServerProcess server(kept_in(directory, way));
      REQUIRE(server.ok());
      Counters counters(server.port());
      CHECK(eventually([&] { return counters.all_count(); }));
      const Move move(server, by_signal);
      RawSocket stops(server.port()), late(server.port()), go(server.port());
      by_signal ? static_cast<void>(kill(server.pid(), SIGTERM))
                : static_cast<void>(stops.send("SHUTDOWN\r\n"));
      CHECK(says(server, "the shutdown waits for a script"));
      expect_pongs(server.port());
      late.send("SET late 1\r\n");
      go.send("SUBSCRIBE go\r\n");
      CHECK(server.wait_for_end() == 0);
      CHECK(stops.read_to_end().empty());
      ServerProcess again(kept_in(directory, way));
      REQUIRE(again.ok());
      Connection client = again.connect();
      // It runs before the last save if it has reached its shard before the script has ended.
      if (const std::string reply = late.read_to_end(); !reply.empty()) {
        CHECK(reply == "+OK\r\n");
        CHECK(client.run({"GET", "late"}).text() == "1");
      }
      CHECK(accounts(client) == "[40, 60, ]");
      counters.check(client);
    }
  }
}

TEST_CASE("ending: one that can't wait keeps nothing of a script, and all that was answered") {
  if (is_redis()) return;
  for (const bool by_signal : {true, false}) {
    CAPTURE(by_signal);
    const Directory directory;
    ServerProcess server(kept_in(directory, kWaysToKeep[0]));
    REQUIRE(server.ok());
    Counters counters(server.port());
    CHECK(eventually([&] { return counters.all_count(); }));
    const Move move(server, by_signal);
    if (by_signal) {
      kill(server.pid(), SIGTERM);
      CHECK(says(server, "asked to stop"));
      kill(server.pid(), SIGINT);
    } else {
      RawSocket(server.port()).send("SHUTDOWN NOSAVE\r\n");
    }
    CHECK(server.wait_for_end() == 0);
    ServerProcess again(kept_in(directory, kWaysToKeep[0]));
    REQUIRE(again.ok());
    Connection client = again.connect();
    CHECK(accounts(client) == "[50, 50, ]");
    counters.check(client);
  }
}

TEST_CASE("ending: a data log that begins while a script is waited for gets all keys") {
  if (is_redis()) return;
  const Directory directory;
  ServerProcess server(kept_in(directory, {"--save", ""}));
  REQUIRE(server.ok());
  const Move move(server, false);
  RawSocket log_on(server.port()), go(server.port());
  log_on.send("CONFIG SET appendonly yes\r\n");
  Connection client = server.connect();
  CHECK(eventually([&] { return contains(client.run({"CLIENT", "LIST"}).text(), "cmd=config"); }));
  kill(server.pid(), SIGTERM);
  CHECK(says(server, "asked to stop"));
  go.send("SUBSCRIBE go\r\n");
  CHECK(server.wait_for_end() == 0);
  ServerProcess again(kept_in(directory, kWaysToKeep[0]));
  REQUIRE(again.ok());
  Connection after = again.connect();
  CHECK(accounts(after) == "[40, 60, ]");
}

TEST_CASE("ending: SHUTDOWN ABORT, while a script is waited for") {
  if (is_redis()) return;
  const Directory directory;
  ServerProcess server(kept_in(directory, {}));
  REQUIRE(server.ok());
  const Move move(server, false);
  RawSocket stops(server.port()), late(server.port()), go(server.port());
  stops.send("SHUTDOWN\r\n");
  CHECK(says(server, "asked to stop"));
  kill(server.pid(), SIGTERM);  // asks for the same stop
  late.send("SET late 1\r\n");
  CHECK(eventually([&] { return RawSocket(server.port()).ask("SHUTDOWN ABORT") == "+OK\r\n"; }));
  CHECK(stops.read_line() == "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
  go.send("SUBSCRIBE go\r\n");
  CHECK(late.read_line() == "+OK\r\n");
  Connection client = server.connect();
  CHECK(accounts(client) == "[40, 60, ]");
  CHECK(client.run({"SHUTDOWN", "ABORT"}).text() == "ERR No shutdown in progress.");
}

// ---- the last save

TEST_CASE("ending: once the last save has begun, no write gets a reply") {
  if (is_redis()) return;
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Counters counters(server->port());
  CHECK(eventually([&] { return counters.all_count(); }));
  RawSocket late(server->port()), pops(server->port());
  CHECK(pops.send("BLPOP list 0\r\n"));
  server.set(DiskFault::kSyncHangs);
  kill(server->pid(), SIGTERM);
  CHECK(says(*server, "asked to stop"));
  CHECK(says(*server, "syncing the AOF"));
  late.send("RPUSH list late\r\n");
  expect_pongs(server->port());
  server.set(DiskFault::kNone);
  CHECK(server->wait_for_end() == 0);
  CHECK(late.read_to_end().empty());
  CHECK(pops.read_to_end().empty());
  ServerProcess again(with_log(directory, "everysec"));
  REQUIRE(again.ok());
  Connection client = again.connect();
  CHECK(client.run({"EXISTS", "list"}).integer() == 0);
  counters.check(client);
}

TEST_CASE("ending: if the disk does not take the last changes, the server goes on") {
  if (is_redis()) return;
  const Directory directory;
  FaultyServer server(directory, "everysec");
  REQUIRE(server->ok());
  Counters counters(server->port());
  CHECK(eventually([&] { return counters.all_count(); }));
  server.set(DiskFault::kFull);
  Connection client = server->connect();
  CHECK(
      eventually([&] { return info_value(client, "default", "aof_last_write_status") == "err"; }));
  CHECK(client.run({"SHUTDOWN"}).text() == "ERR Errors trying to SHUTDOWN. Check logs.");
  CHECK(says(*server, "the disk does not take the last changes of the data log"));
  server.set(DiskFault::kNone);
  const int64_t sum = counters.sum();
  CHECK(eventually([&] { return counters.sum() > sum; }));
  CHECK_FALSE(client.run({"SHUTDOWN"}).ok());
  CHECK(server->wait_for_end() == 0);
  ServerProcess again(with_log(directory, "everysec"));
  REQUIRE(again.ok());
  Connection reader = again.connect();
  counters.check(reader);
}

TEST_CASE("ending: if the last save fails, all that waited is carried out") {
  if (is_redis()) return;
  const Directory directory;
  ServerProcess server(kept_in(directory, kWaysToKeep[1]));
  REQUIRE(server.ok());
  Counters counters(server.port());
  const std::string in_the_way = directory.path + "/temp-" + std::to_string(server.pid()) + ".rdb";
  std::filesystem::create_directory(in_the_way);
  const Move move(server, false);
  RawSocket late(server.port()), go(server.port());
  kill(server.pid(), SIGTERM);
  CHECK(says(server, "asked to stop"));
  late.send("SET late 1\r\n");
  go.send("SUBSCRIBE go\r\n");
  CHECK(says(server, "so the server keeps running"));
  CHECK(late.read_line() == "+OK\r\n");
  const int64_t sum = counters.sum();
  CHECK(eventually([&] { return counters.sum() > sum; }));
  std::filesystem::remove(in_the_way);
  CHECK(server.stop(SIGTERM) == 0);
  ServerProcess again(kept_in(directory, kWaysToKeep[1]));
  REQUIRE(again.ok());
  Connection client = again.connect();
  CHECK(client.run({"GET", "late"}).text() == "1");
  counters.check(client);
}

// ---- threads

TEST_CASE("ending: BGSAVE and save points without a thread are an error, and the server stays") {
  if (is_redis()) return;
  const Directory directory;
  FaultyServer server(Flags{"--dir", directory.path, "--save", "1 1"});
  REQUIRE(server->ok());
  Connection client = server->connect();
  server.set(DiskFault::kNoThreads);
  CHECK(client.run({"SET", "a", "1"}).text() == "OK");
  // The save point triggers this BGSAVE.
  CHECK(says(*server, "BGSAVE failed: cannot start the thread bgsave"));
  CHECK(client.run({"BGSAVE"}).text() == "ERR The system allows no more threads. Check logs.");
  CHECK(info_value(client, "persistence", "rdb_last_bgsave_status") == "err");
  server.set(DiskFault::kNone);
  CHECK(client.run({"BGSAVE"}).text() == "Background saving started");
  CHECK(eventually(
      [&] { return info_value(client, "persistence", "rdb_last_bgsave_status") == "ok"; }));
}

}  // namespace
}  // namespace cobnut::test
