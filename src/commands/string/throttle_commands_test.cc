// The expectations follow Dragonfly's documentation and a model. No real server has recorded them.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "base/numbers.h"
#include "commands/testing/test_server.h"

namespace cobnut::testing {
namespace {

// This bucket counts its tokens, and is refilled each millisecond. The server keeps only a time.
// The level is in drops: a token has `period * 1000` of them, and each millisecond adds `count`.
struct DrippingBucket {
  int64_t limit, count, period;
  int64_t token = period * 1000;
  int64_t level = limit * token;

  void pass(int64_t ms) { level = std::min(level + ms * count, limit * token); }
  int64_t seconds_until(int64_t tokens) const {
    int64_t seconds = 0;
    for (DrippingBucket later = *this; later.level < tokens * token; later.pass(1000)) seconds++;
    return seconds;
  }
  std::string take(int64_t tokens) {
    const bool is_limited = level < tokens * token;
    if (!is_limited) level -= tokens * token;
    const int64_t retry = is_limited && tokens <= limit ? seconds_until(tokens) : -1;
    std::string reply = is_limited ? "[:1" : "[:0";
    for (const int64_t number : {limit, level / token, retry, seconds_until(limit)})
      reply += ", :" + to_text(number);
    return reply + "]";
  }
};

TEST_CASE("CL.THROTTLE answers as a token bucket") {
  TestServer server;
  std::mt19937_64 random(1);
  const auto below = [&](int64_t end) {
    return std::uniform_int_distribution<int64_t>(0, end - 1)(random);
  };
  for (const int64_t count : {1, 2, 5, 64, 1000, 12'500}) {  // a token takes whole nanoseconds
    for (const int64_t limit : {1, 2, 7, 100}) {
      DrippingBucket model{.limit = limit, .count = count, .period = 1 + below(10)};
      const std::string request = "cl.throttle k " + to_text(limit - 1) + " " + to_text(count) +
                                  " " + to_text(model.period) + " ";
      server.run("del k");
      for (int step = 0; step < 300; step++) {
        const int64_t ms = below(2) * below(2 + limit * model.token / count);
        server.now_ms += ms;
        model.pass(ms);
        const int64_t tokens = below(limit + 2);
        INFO(request << tokens << " at step " << step);
        REQUIRE_EQ(server.run(request + to_text(tokens)), model.take(tokens));
      }
    }
  }
}

TEST_CASE("CL.THROTTLE writes only if it takes tokens, and its key lasts until they are back") {
  TestServer server;
  CHECK_EQ(server.run("cl.throttle k 0 3 10 0"), "[:0, :1, :1, :-1, :0]");
  CHECK_EQ(server.run("cl.throttle k 0 3 10 2"), "[:1, :1, :1, :-1, :0]");
  CHECK_EQ(server.run("cl.throttle k 0 3 10"), "[:0, :1, :0, :-1, :4]");
  CHECK_EQ(server.run("get k"), '"' + to_text(server.now_ms * 1'000'000 + 3'333'333'333) + '"');
  CHECK_EQ(server.run("pttl k"), ":3334");
  server.now_ms += 3333;
  CHECK_EQ(server.run("cl.throttle k 0 3 10"), "[:1, :1, :0, :1, :1]");
  CHECK_EQ(server.events(), "set:k expire:k");
  server.now_ms += 1;
  CHECK_EQ(server.run("cl.throttle k 0 3 10"), "[:0, :1, :0, :-1, :4]");
}

TEST_CASE("CL.THROTTLE with wrong and extreme numbers") {
  constexpr const char* kRate = "-ERR the rate must be above 0, and at most 1000000000 a second";
  constexpr const char* kRefill = "-ERR the burst takes too long to refill at this rate";
  constexpr const char* kInteger = "-ERR value is not an integer or out of range";
  const Step steps[] = {
      {"cl.throttle k 1 1 1 1 1", "-ERR syntax error"},
      {"cl.throttle k -1 1 1", kInteger},
      {"cl.throttle k 1 1 0.5", kInteger},
      {"cl.throttle k 1 1 1 -1", kInteger},
      {"cl.throttle k 1 0 1", kRate},
      {"cl.throttle k 1 1 0", kRate},
      {"cl.throttle k 1 1000000001 1", kRate},
      {"cl.throttle k 9223372036854775807 1000000000 1", kRefill},
      {"cl.throttle k 0 1 9223372036854775807", kRefill},
      {"cl.throttle k 0 1 9223372036", kRefill},
      {"cl.throttle k 1 1 1 9223372036854775807", "[:1, :2, :2, :-1, :0]"},
      {"exists k", ":0"},
      {"cl.throttle k 9 9223372036854775807 9223372036854775807 8", "[:0, :10, :2, :-1, :8]"},
      {"cl.throttle k 2 1 1", "[:1, :3, :0, :6, :8]"},  // a lower limit keeps the debt
      {"set k -9223372036854775808", "+OK"},
      {"cl.throttle k 0 1 10", "[:0, :1, :0, :-1, :10]"},
      {"set k text", "+OK"},
      {"cl.throttle k 1 1 1", kInteger},
      {"rpush list a", ":1"},
      {"cl.throttle list 1 1 1",
       "-WRONGTYPE Operation against a key holding the wrong kind of value"},
      {"set k 9223372036854775807", "+OK"},
  };
  TestServer server;
  replay(server, steps);
  CHECK(server.run("cl.throttle k 1 1 1").starts_with("[:1, :2, :0, "));
}

}  // namespace
}  // namespace cobnut::testing
