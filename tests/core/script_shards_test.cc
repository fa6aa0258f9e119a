// A script locks the shards that it uses, and keeps them to its end. Most tests stop one in its
// middle, let other clients act, and let it go on.
#include <doctest/doctest.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "tests/support/folder.h"
#include "tests/support/logged_server.h"
#include "tests/support/raw_socket.h"
#include "tests/support/resp_value.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr uint32_t kShards = 16;

// Lua that runs until ScriptFixture::go_on().
const std::string kPause =
    " redis.log(redis.LOG_WARNING, 'the script pauses')"
    " while redis.call('pubsub', 'numsub', 'go on')[2] == 0 do end ";

std::string key_in(uint32_t shard) {
  for (int i = 0;; i++) {
    std::string key = "key" + std::to_string(i);
    if (key_slot(key) / (kSlots / kShards) == shard) return key;
  }
}

const std::string kLow = key_in(3), kMiddle = key_in(8), kHigh = key_in(13);

std::string calls(const std::string& command, const std::string& key) {
  return " redis.call('" + command + "', '" + key + "') ";
}

// A client that sends now, and reads later.
class Caller {
 public:
  explicit Caller(const ServerProcess& server) : socket_(server.port()) {}
  void send(std::initializer_list<std::string_view> argv) { CHECK(socket_.send(request(argv))); }
  std::string reply() {
    const std::optional<RespValue> value = read_reply(socket_, 2);
    return value ? show(*value) : "no reply: the server hangs, or has crashed";
  }

 private:
  RawSocket socket_;
};

Flags fixture_flags(Flags flags) {
  flags.insert(flags.begin(), {"--shards", std::to_string(kShards), "--busy-reply-threshold", "0",
                               "--enable-debug-command", "yes"});
  return flags;
}

struct ScriptFixture {
  explicit ScriptFixture(const Flags& flags = {}, int threads = 4)
      : server(fixture_flags(flags), threads) {
    REQUIRE(server.ok());
  }
  ~ScriptFixture() {
    // After a REQUIRE has failed, the script may never end.
    if (std::uncaught_exceptions() > 0) server.stop(SIGKILL);
  }
  ScriptFixture(const ScriptFixture&) = delete;
  ScriptFixture& operator=(const ScriptFixture&) = delete;

  void await_pause() const {
    REQUIRE(eventually([&] { return contains(server.output(), "the script pauses"); }));
  }
  // Runs `before` and pauses. The script's only declared key is `key`.
  void begin(const std::string& key, const std::string& before, const std::string& after) {
    script.send({"EVAL", before + kPause + after, "1", key});
    await_pause();
  }
  // Every loop has had some turns since this call began, so it has seen what was sent before.
  void let_loops_turn() const {
    for (int i = 0; i < 20; i++) CHECK(server.connect().run({"PING"}).text() == "PONG");
  }
  void go_on() {
    let_loops_turn();
    go_on_at_once();
  }
  void go_on_at_once() { subscriber.run({"SUBSCRIBE", "go on"}); }

  ServerProcess server;
  Connection client = server.connect(), subscriber = server.connect();
  Caller script{server};
};

// ---- other shards are free

TEST_CASE("script shards: other shards are served while a script runs") {
  for (const int threads : {1, 4}) {
    CAPTURE(threads);
    ScriptFixture fixture({}, threads);
    fixture.begin(kMiddle, "", "");
    REQUIRE(fixture.client.run({"INCR", kLow}).integer() == 1);
    CHECK(fixture.client.run({"GET", kLow}).text() == "1");
    CHECK(fixture.client.run({"SET", kHigh, "2"}).text() == "OK");
    CHECK(fixture.client.run({"SCRIPT", "KILL"}).text() == "OK");
    CHECK(contains(fixture.script.reply(), "Script killed by user"));
  }
}

// Background work may give the shard a later time before the script comes, so this is repeated.
TEST_CASE("script shards: a key that a client saw gone meanwhile is gone for the script") {
  for (int round = 0; round < 10; round++) {
    ScriptFixture fixture;
    fixture.client.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
    fixture.begin(kMiddle, "", "return" + calls("persist", kLow));
    REQUIRE(fixture.client.run({"SET", kLow, "v", "PX", "2"}).text() == "OK");
    REQUIRE(eventually([&] { return fixture.client.run({"GET", kLow}).is_nil(); }));
    fixture.go_on_at_once();
    CHECK(fixture.script.reply() == ":0");
    CHECK(fixture.client.run({"GET", kLow}).is_nil());
  }
}

TEST_CASE("script shards: no key expires inside its script, also in a shard of a later time") {
  ScriptFixture fixture;
  fixture.begin(kMiddle, "",
                "redis.call('set', '" + kLow + "', 'v', 'px', 1)" + calls("get", kHigh) + "return" +
                    calls("get", kLow));
  REQUIRE(fixture.client.run({"SET", kLow, "earlier", "PX", "5"}).text() == "OK");
  REQUIRE(eventually([&] { return fixture.client.run({"GET", kLow}).is_nil(); }));
  fixture.client.run({"SET", kHigh, "later"});
  fixture.go_on();
  CHECK(fixture.script.reply() == R"("v")");
  CHECK(eventually([&] { return fixture.client.run({"GET", kLow}).is_nil(); }));
}

TEST_CASE("script shards: tracking that begins meanwhile hears of a write to an undeclared key") {
  ScriptFixture fixture;
  fixture.begin(kMiddle, "", "return" + calls("incr", kLow));
  RawSocket cache(fixture.server.port());
  ask(cache, 3, {"HELLO", "3"});
  CHECK(ask(cache, 3, {"CLIENT", "TRACKING", "ON"}) == "+OK");
  REQUIRE(ask(cache, 3, {"GET", kLow}) == "nil");
  fixture.go_on();
  CHECK(fixture.script.reply() == ":1");
  CHECK(ask(cache, 3, {"PING"}) == R"(>["invalidate", *[")" + kLow + R"("]])");
}

// The function holds its shard without the script lock, and began when nothing counted as slow.
TEST_CASE("script shards: a script that waits for a shard gives BUSY, and can be killed") {
  ScriptFixture fixture({"--script-keys", "declared"});
  fixture.client.run({"FUNCTION", "LOAD",
                      "#!lua name=lib\nredis.register_function('f', function()" + kPause + "end)"});
  Caller holder(fixture.server);
  holder.send({"FCALL", "f", "1", kLow});
  fixture.await_pause();
  REQUIRE(fixture.client.run({"CONFIG", "SET", "script-keys", "all", "busy-reply-threshold", "20"})
              .text() == "OK");
  fixture.script.send({"EVAL", "return" + calls("get", kLow), "1", kHigh});
  REQUIRE(eventually([&] { return contains(fixture.client.run({"PING"}).text(), "SCRIPT KILL"); }));
  CHECK(fixture.client.run({"SCRIPT", "KILL"}).text() == "OK");
  CHECK(contains(fixture.script.reply(), "Script killed by user"));
  CHECK(eventually([&] { return fixture.client.run({"INCR", kHigh}).integer() == 1; }));
  fixture.go_on();
  CHECK(holder.reply() == "nil");
  CHECK(fixture.client.run({"INCR", kLow}).integer() == 1);
}

// ---- a script stays atomic

TEST_CASE("script shards: a script keeps the shard of an undeclared key to its end") {
  ScriptFixture fixture;
  fixture.begin(kMiddle, calls("incr", kLow) + calls("get", kHigh), "return" + calls("incr", kLow));
  Caller reader(fixture.server), counter(fixture.server);
  reader.send({"GET", kLow});
  counter.send({"EXISTS", kHigh, kLow, kLow});
  fixture.go_on();
  CHECK(fixture.script.reply() == ":2");
  CHECK(reader.reply() == R"("2")");
  CHECK(counter.reply() == ":2");
}

// The other request gets its first shard at once, and the script wants that one next.
TEST_CASE("script shards: a script forms no cycle with a script, a command or a transaction") {
  for (const auto& [first, second] : {std::pair(kLow, kHigh), std::pair(kHigh, kLow)}) {
    for (const std::string other : {"EVAL", "MSET", "EXEC", "EXEC with EVAL"}) {
      CAPTURE(first);
      CAPTURE(other);
      ScriptFixture fixture;
      fixture.begin(first, calls("incr", first), "return" + calls("incr", second));
      Caller caller(fixture.server);
      const std::string sets = "redis.call('set', KEYS[1], 7) return redis.call('set', ARGV[1], 7)";
      const bool is_queued = other.starts_with("EXEC");
      if (is_queued) caller.send({"MULTI"});
      other.ends_with("EVAL") ? caller.send({"EVAL", sets, "1", second, first})
                              : caller.send({"MSET", second, "7", first, "7"});
      if (is_queued) caller.send({"EXEC"});
      fixture.go_on();
      REQUIRE(fixture.script.reply() == ":1");
      for (int i = 0; is_queued && i < 2; i++) caller.reply();
      REQUIRE(caller.reply() == (is_queued ? "*[+OK]" : "+OK"));
      CHECK(fixture.client.run({"MGET", first, second}).line() == "[7, 7, ]");
    }
  }
}

TEST_CASE("script shards: what waits for the token gets BUSY, and the slow script can be killed") {
  for (const int threads : {1, 4}) {
    CAPTURE(threads);
    ScriptFixture fixture({"--busy-reply-threshold", "300"}, threads);
    Caller script(fixture.server), command(fixture.server);
    fixture.begin(kMiddle, "", "");
    script.send({"EVAL", "return" + calls("incr", kLow), "1", kLow});
    command.send({"MSET", kLow, "1", kMiddle, "1"});
    CHECK(script.reply().starts_with("-BUSY "));
    CHECK(command.reply().starts_with("-BUSY "));
    CHECK(fixture.client.run({"SCRIPT", "KILL"}).text() == "OK");
    CHECK(contains(fixture.script.reply(), "Script killed by user"));
    const std::vector<std::string> next{"EVAL", "return" + calls("incr", kLow), "1", kMiddle};
    CHECK(eventually([&] { return !fixture.client.run({"PING"}).is_error(); }));
    CHECK(fixture.client.run(next).integer() == 1);
  }
}

TEST_CASE("script shards: FUNCTION DELETE does not run between two scripts of an EXEC") {
  ScriptFixture fixture;
  fixture.client.run({"FUNCTION", "LOAD",
                      "#!lua name=lib\nredis.register_function('f', function() return 7 end)"});
  fixture.script.send({"MULTI"});
  fixture.script.send({"EVAL", kPause + "return 1", "1", kHigh});
  fixture.script.send({"FCALL", "f", "1", kHigh});
  fixture.script.send({"EXEC"});
  fixture.await_pause();
  Caller deleter(fixture.server);
  deleter.send({"FUNCTION", "DELETE", "lib"});
  fixture.go_on();
  for (int i = 0; i < 3; i++) fixture.script.reply();
  CHECK(fixture.script.reply() == "*[:1, :7]");
  CHECK(deleter.reply() == "+OK");
}

// ---- others learn of its writes

TEST_CASE("script shards: a push to an undeclared key serves a chain of blocked clients") {
  const Directory directory;
  const Flags flags = with_log(directory, "no");
  {
    ScriptFixture fixture(flags);
    Caller first(fixture.server), second(fixture.server);
    first.send({"BLMOVE", kLow, kHigh, "LEFT", "LEFT", "0"});
    second.send({"BLMOVE", kHigh, key_in(1), "LEFT", "LEFT", "0"});
    REQUIRE(eventually(
        [&] { return info_value(fixture.client, "clients", "blocked_clients") == "2"; }));
    fixture.client.run({"EVAL", "redis.call('rpush', ARGV[1], 'token')", "1", kMiddle, kLow});
    REQUIRE(fixture.client.run({"LINDEX", key_in(1), "0"}).text() == "token");
    CHECK(first.reply() == R"("token")");
    CHECK(second.reply() == R"("token")");
  }
  ServerProcess again(flags);
  REQUIRE(again.ok());
  CHECK(again.connect().run({"KEYS", "*"}).line() == "[" + key_in(1) + ", ]");
}

TEST_CASE("script shards: a write to an undeclared key reaches WATCH and the log") {
  const Directory directory;
  const Flags flags = with_log(directory, "no");
  {
    ScriptFixture fixture(flags);
    fixture.client.run({"WATCH", kLow});
    fixture.begin(kMiddle, calls("incr", kLow), "return" + calls("incr", kHigh));
    fixture.go_on();
    CHECK(fixture.script.reply() == ":1");
    fixture.client.run({"MULTI"});
    CHECK(fixture.client.run({"EXEC"}).is_nil());
  }
  ServerProcess again(flags);
  REQUIRE(again.ok());
  CHECK(again.connect().run({"MGET", kLow, kHigh}).line() == "[1, 1, ]");
}

// ---- MIGRATE

// The target takes the key only after the script has written it.
TEST_CASE("script shards: MIGRATE does not send a key that a running script is about to write") {
  ScriptFixture fixture;
  const ServerProcess target;
  REQUIRE(target.ok());
  Connection at_target = target.connect();
  at_target.run({"CLIENT", "PAUSE", "1000000", "WRITE"});
  fixture.client.run({"SET", kLow, "1"});
  fixture.begin(kMiddle, "", "return" + calls("incr", kLow));
  Caller migrator(fixture.server);
  migrator.send({"MIGRATE", "127.0.0.1", std::to_string(target.port()), kLow, "0", "1000000"});
  fixture.let_loops_turn();
  fixture.go_on();
  CHECK(fixture.script.reply() == ":2");
  at_target.run({"CLIENT", "UNPAUSE"});
  CHECK(migrator.reply() == "+OK");
  CHECK(at_target.run({"GET", kLow}).text() == "2");
}

TEST_CASE("script shards: MIGRATE beside proven and unproven scripts loses no write") {
  ScriptFixture fixture;
  const ServerProcess target;
  REQUIRE(target.ok());
  Connection at_target = target.connect();
  std::atomic<int64_t> written{0};
  std::atomic<bool> is_done{false};
  int64_t moved = 0;
  const auto migrate = [&] {
    const std::string port = std::to_string(target.port());
    CHECK(!fixture.client.run({"MIGRATE", "127.0.0.1", port, kLow, "0", "1000000"}).is_error());
    moved += std::stoll("0" + at_target.run({"GETDEL", kLow}).text());
  };
  in_threads(5, [&](int me) {
    if (me == 0) {
      for (int i = 0; i < rounds(400); i++) migrate();
      is_done = true;
      return;
    }
    Connection client = fixture.server.connect();
    const bool is_proven = me % 2 == 0;
    const std::string script = "for i = 1, 20000 do end return" +
                               (is_proven ? " redis.call('incr', KEYS[1])" : calls("incr", kLow));
    while (!is_done)
      written += client.run({"EVAL", script, "1", is_proven ? kLow : kHigh}).integer() > 0;
  });
  migrate();
  CHECK(moved == written.load());
}

}  // namespace
}  // namespace cobnut::test
