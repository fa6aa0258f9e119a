// Slow scripts: the loop that runs one goes on serving others, and anybody can end it.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr const char* kEndless = "while true do pcall(function() while true do end end) end";

bool answers_busy(Connection& client) {
  return eventually([&] { return client.run({"PING"}).text().starts_with("BUSY "); });
}

TEST_CASE("script: with one loop, a slow script can be killed from any connection") {
  ServerProcess server({"--busy-reply-threshold", "50"}, 1);
  REQUIRE(server.ok());
  Connection slow = server.connect(), other = server.connect(), third = server.connect();
  other.run({"SET", "k", "v"});
  third.run({"MULTI"});
  third.run({"SET", "k", "w"});
  slow.append({"EVAL", kEndless, "0"});
  in_threads(2, [&](int thread) {
    if (thread == 0) {
      CHECK(contains(slow.answer().text(), "Script killed by user with SCRIPT KILL"));
      return;
    }
    CHECK(answers_busy(other));
    CHECK(other.run({"GET", "k"}).text().starts_with("BUSY "));
    CHECK(other.run({"FUNCTION", "KILL"}).text().starts_with("BUSY "));
    CHECK(third.run({"EXEC"}).text().starts_with(
        "EXECABORT Transaction discarded because of: BUSY "));
    CHECK(other.run({"SCRIPT", "KILL"}).text() == "OK");
  });
  CHECK(eventually([&] { return other.run({"GET", "k"}).text() == "v"; }));
  CHECK(slow.run({"PING"}).text() == "PONG");
  CHECK(third.run({"EXEC"}).text() == "ERR EXEC without MULTI");
}

TEST_CASE("script: what waits for a slow script is refused like what comes later") {
  for (const int threads : {1, 2}) {
    CAPTURE(threads);
    ServerProcess server({"--busy-reply-threshold", "200"}, threads);
    REQUIRE(server.ok());
    Connection other = server.connect();
    other.run({"SET", "k", "v"});
    // DBSIZE enters all shards, and the function keeps them.
    other.run({"FUNCTION", "LOAD",
               "#!lua name=lib\nredis.register_function('slow', function() "
               "redis.call('dbsize') redis.call('publish', 'holds', '') while true do end end)"});
    RawSocket listener(server.port());
    REQUIRE(listener.send("SUBSCRIBE holds\r\n"));
    for (int line = 0; line < 6; line++) listener.read_line();
    RawSocket slow(server.port()), get(server.port()), several(server.port()), exec(server.port()),
        script(server.port());
    REQUIRE(slow.send("FCALL slow 0\r\n"));
    const std::vector<std::string> stats = {"FUNCTION", "STATS"};
    REQUIRE(eventually([&] { return contains(other.run(stats).line(), "name, slow"); }));
    REQUIRE(listener.read_line() == "*3\r\n");
    REQUIRE(get.send("GET k\r\nPING\r\n"));
    REQUIRE(several.send("MSET k 1 l 1 m 1\r\n"));
    REQUIRE(exec.send("MULTI\r\nINCR k\r\nEXEC\r\n"));
    REQUIRE(script.send("EVAL \"return redis.call('set', 'k', 2)\" 0\r\n"));
    CHECK(get.read_line().starts_with("-BUSY "));
    CHECK(get.read_line().starts_with("-BUSY "));
    CHECK(several.read_line().starts_with("-BUSY "));
    CHECK(script.read_line().starts_with("-BUSY "));
    CHECK(exec.read_line() == "+OK\r\n");
    exec.read_line();  // INCR was queued, or came too late for that
    CHECK(exec.read_line().starts_with("-EXECABORT Transaction discarded because of: BUSY "));
    CHECK(other.run({"FUNCTION", "KILL"}).text() == "OK");
    CHECK(contains(slow.read_line(), "Script killed by user"));
    CHECK(eventually([&] { return other.run({"GET", "k"}).text() == "v"; }));
    CHECK(exec.ask("GET k") == "$1\r\n");
  }
}

TEST_CASE("script: a slow one inside EXEC can be killed, and the rest of the queue runs") {
  for (const int threads : {1, 2}) {
    CAPTURE(threads);
    ServerProcess server({"--busy-reply-threshold", "50"}, threads);
    REQUIRE(server.ok());
    Connection slow = server.connect(), other = server.connect();
    slow.run({"MULTI"});
    slow.run({"SET", "k", "1"});
    slow.run({"EVAL", kEndless, "0"});
    slow.run({"INCR", "k"});
    in_threads(2, [&](int thread) {
      if (thread == 0) {
        const std::string replies = slow.run({"EXEC"}).line();
        CHECK(contains(replies, "Script killed by user with SCRIPT KILL"));
        CHECK(replies.ends_with(", 2, ]"));
        return;
      }
      CHECK(answers_busy(other));
      CHECK(other.run({"GET", "k"}).text().starts_with("BUSY "));
      CHECK(other.run({"SCRIPT", "KILL"}).text() == "OK");
    });
    CHECK(eventually([&] { return other.run({"GET", "k"}).text() == "2"; }));
  }
}

TEST_CASE("script: one that wrote can't be killed, and does not keep the server from stopping") {
  ServerProcess server({"--busy-reply-threshold", "50"}, 1);
  REQUIRE(server.ok());
  Connection slow = server.connect(), other = server.connect();
  in_threads(2, [&](int thread) {
    if (thread == 0) {
      slow.run({"EVAL", std::string("redis.call('set', 'k', 1) ") + kEndless, "1", "k"});
      return;
    }
    CHECK(answers_busy(other));
    CHECK(other.run({"SCRIPT", "KILL"}).text().starts_with("UNKILLABLE "));
    other.run({"SHUTDOWN", "NOSAVE"});
  });
  CHECK(server.wait_for_end() == 0);
}

TEST_CASE("script: with declared keys, scripts over other shards run meanwhile") {
  ServerProcess server({"--script-keys", "declared", "--busy-reply-threshold", "0"}, 2);
  REQUIRE(server.ok());
  Connection slow = server.connect(), other = server.connect();
  const std::string get = "return redis.call('get', ARGV[1])";
  CHECK(contains(other.run({"EVAL", get, "0", "k"}).text(), "not among its KEYS"));
  in_threads(2, [&](int thread) {
    if (thread == 0) {
      slow.run({"EVAL", kEndless, "1", "a"});
      return;
    }
    CHECK(eventually([&] { return contains(other.run({"CLIENT", "LIST"}).text(), "cmd=eval"); }));
    for (int i = 0; i < 10; i++)
      CHECK(other.run({"EVAL", "return redis.call('incr', 'b')", "1", "b"}).integer() == i + 1);
    // Its command may be known before it runs.
    CHECK(eventually([&] { return other.run({"SCRIPT", "KILL"}).text() == "OK"; }));
  });
}

// Money moves between accounts by scripts, and other scripts look at all of it.
TEST_CASE("script: others see all of a script or nothing") {
  ServerProcess server({}, 2);
  REQUIRE(server.ok());
  constexpr int kAccounts = 20;
  Connection client = server.connect();
  for (int i = 0; i < kAccounts; i++) client.run({"SET", "a" + std::to_string(i), "100"});
  const std::string move =
      "redis.call('decrby', KEYS[1], 7) return redis.call('incrby', KEYS[2], 7)";
  const std::string sum =
      "local sum = 0 for i = 0, 19 do sum = sum + redis.call('get', 'a' .. i) end return sum";
  in_threads(4, [&](int thread) {
    Connection mine = server.connect();
    for (int i = 0; i < rounds(2000); i++) {
      if (thread == 0) {
        REQUIRE(mine.run({"EVAL", sum, "0"}).integer() == kAccounts * 100);
      } else {
        mine.run({"EVAL", move, "2", "a" + std::to_string(i * thread % kAccounts),
                  "a" + std::to_string(i % kAccounts)});
      }
    }
  });
}

}  // namespace
}  // namespace cobnut::test
