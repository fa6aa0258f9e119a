// Client tracking over sockets: a client that keeps copies of values never keeps an old one.
#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <thread>

#include "tests/support/resp_value.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// A client of RESP3.
struct Cache {
  explicit Cache(const ServerProcess& server) : socket(server.port()) {
    ask(socket, 3, {"HELLO", "3"});
  }
  std::string run(std::initializer_list<std::string_view> argv) { return ask(socket, 3, argv); }
  std::string next() { return show(*read_reply(socket, 3)); }
  RawSocket socket;
};

TEST_CASE("tracking: who has read a key is told once when it changes") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection writer = server.connect();
  writer.run({"MSET", "a", "1", "b", "2", "c", "3"});
  Cache cache(server);
  CHECK(cache.run({"CLIENT", "TRACKING", "ON"}) == "+OK");
  CHECK(cache.run({"MGET", "a", "b"}) == R"(*["1", "2"])");
  writer.run({"SET", "c", "4"});  // nobody has read it
  writer.run({"SET", "a", "4"});
  writer.run({"SET", "a", "5"});
  CHECK(cache.next() == R"(>["invalidate", *["a"]])");
  CHECK(cache.run({"GET", "a"}) == R"("5")");
  writer.run({"DEL", "b"});
  CHECK(cache.next() == R"(>["invalidate", *["b"]])");
  writer.run({"PEXPIRE", "a", "1"});
  CHECK(cache.next() == R"(>["invalidate", *["a"]])");
  cache.run({"GET", "none"});
  CHECK(contains(writer.run({"INFO", "everything"}).text(), "tracking_total_keys:1\r\n"));
  writer.run({"FLUSHALL"});
  CHECK(cache.next() == R"(>["invalidate", nil])");
  CHECK(cache.run({"CLIENT", "TRACKING", "OFF"}) == "+OK");
  cache.run({"GET", "a"});
  writer.run({"SET", "a", "6"});
  CHECK(cache.run({"PING"}) == "+PONG");
}

TEST_CASE("tracking: a client is told of its own changes after the whole reply") {
  ServerProcess server;
  REQUIRE(server.ok());
  Cache cache(server);
  cache.run({"CLIENT", "TRACKING", "ON"});
  cache.run({"SET", "a", "1"});
  for (const std::string_view change : {"return redis.call('incr', 'a')", "return 0"}) {
    cache.run({"GET", "a"});
    cache.run({"MULTI"});
    cache.run({"GET", "a"});
    cache.run({"INCR", "a"});
    cache.run({"EVAL", change, "0"});
    CHECK(cache.run({"EXEC"}).starts_with("*[\""));
    CHECK(cache.next() == R"(>["invalidate", *["a"]])");
  }
  cache.run({"GET", "a"});
  CHECK(cache.run({"EVAL", "return redis.call('incr', 'a')", "0"}) == ":5");
  CHECK(cache.next() == R"(>["invalidate", *["a"]])");
  CHECK(cache.run({"PING"}) == "+PONG");
}

TEST_CASE("tracking: OPTIN, OPTOUT and NOLOOP") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection writer = server.connect();
  Cache cache(server);
  cache.run({"CLIENT", "TRACKING", "ON", "OPTIN", "NOLOOP"});
  cache.run({"GET", "a"});
  cache.run({"CLIENT", "CACHING", "YES"});
  cache.run({"GET", "b"});
  cache.run({"GET", "c"});
  writer.run({"MSET", "a", "1", "b", "1", "c", "1"});
  CHECK(cache.next() == R"(>["invalidate", *["b"]])");
  cache.run({"CLIENT", "CACHING", "YES"});
  cache.run({"MULTI"});
  cache.run({"GET", "a"});
  cache.run({"GET", "b"});
  cache.run({"EXEC"});
  CHECK(cache.run({"SET", "a", "2"}) == "+OK");  // its own change
  writer.run({"SET", "a", "3"});                 // forgotten with that one
  writer.run({"SET", "b", "3"});
  CHECK(cache.next() == R"(>["invalidate", *["b"]])");
  cache.run({"CLIENT", "TRACKING", "OFF"});
  cache.run({"CLIENT", "TRACKING", "ON", "OPTOUT"});
  cache.run({"CLIENT", "CACHING", "NO"});
  cache.run({"GET", "a"});
  cache.run({"GET", "b"});
  writer.run({"MSET", "a", "1", "b", "1"});
  CHECK(cache.next() == R"(>["invalidate", *["b"]])");
  CHECK(cache.run({"PING"}) == "+PONG");
}

TEST_CASE("tracking: BCAST tells of all keys with a prefix, and REDIRECT tells another client") {
  ServerProcess server;
  REQUIRE(server.ok());
  Connection told = server.connect();
  const std::string id = std::to_string(told.run({"CLIENT", "ID"}).integer());
  told.run({"SUBSCRIBE", "__redis__:invalidate"});
  Connection tracked = server.connect();
  CHECK(tracked
            .run({"CLIENT", "TRACKING", "ON", "REDIRECT", id, "BCAST", "PREFIX", "a:", "PREFIX",
                  "b:"})
            .text() == "OK");
  CHECK(contains(tracked.run({"CLIENT", "INFO"}).text(), " flags=tB "));
  Connection writer = server.connect();
  writer.run({"MSET", "a:2", "1", "a:1", "1", "c:1", "1", "b:1", "1"});
  std::string heard;  // keys of one shard come together
  while (heard.size() < 12) {
    const Answer message = told.answer();
    REQUIRE(message.text(1) == "__redis__:invalidate");
    const redisReply* const keys = message.part(2);
    for (size_t i = 0; i < keys->elements; i++) heard += std::string(keys->element[i]->str) + " ";
  }
  CHECK(heard == "a:1 a:2 b:1 ");
}

TEST_CASE("tracking: beyond the limit of the table a client forgets other keys") {
  ServerProcess server({"--tracking-table-max-keys", "100"});
  REQUIRE(server.ok());
  Cache cache(server);
  cache.run({"CLIENT", "TRACKING", "ON"});
  std::string all;
  for (int i = 0; i < 400; i++) all += "GET key:" + std::to_string(i) + "\r\n";
  cache.socket.send(all);
  int replies = 0, told = 0;
  while (replies < 400) (cache.next() == "nil" ? replies : told)++;
  CHECK(cache.run({"CLIENT", "TRACKINGINFO"}) != "");
  CHECK(told > 200);
}

// J1 and J2: what a client has kept is as new as the last PONG.
TEST_CASE("tracking: no copy is old after a PING, whatever goes on") {
  ServerProcess server;
  REQUIRE(server.ok());
  constexpr int kKeys = 16;
  std::atomic<int> written[kKeys] = {};  // what the reply to SET has confirmed
  std::atomic<bool> done{false};
  std::thread writer([&] {
    Connection client = server.connect();
    for (int value = 1; !done.load(); value++) {
      const int key = value % kKeys;
      client.run({"SET", "key:" + std::to_string(key), std::to_string(value)});
      written[key].store(value);
    }
  });
  Cache cache(server);
  cache.run({"CLIENT", "TRACKING", "ON"});
  int kept[kKeys];
  for (int& value : kept) value = -1;  // none
  // Returns the reply behind the messages about keys.
  const auto reply = [&] {
    for (;;) {
      std::string text = cache.next();
      constexpr std::string_view kTold = R"(>["invalidate", *["key:)";
      if (!text.starts_with(kTold)) return text;
      kept[std::stoi(text.substr(kTold.size()))] = -1;
    }
  };
  bool right = true;
  for (int round = 0; round < 3000; round++) {
    const int key = round * 7 % kKeys;
    if (kept[key] < 0) {
      cache.socket.send("GET key:" + std::to_string(key) + "\r\n");
      const std::string text = reply();
      kept[key] = text == "nil" ? 0 : std::stoi(text.substr(1));
    }
    int least[kKeys];
    for (int i = 0; i < kKeys; i++) least[i] = written[i].load();
    cache.socket.send("PING\r\n");
    right &= reply() == "+PONG";
    for (int i = 0; i < kKeys; i++) right &= kept[i] < 0 || kept[i] >= least[i];
  }
  done.store(true);
  writer.join();
  CHECK(right);
}

}  // namespace
}  // namespace cobnut::test
