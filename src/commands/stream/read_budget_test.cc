// MAXCOUNT and MAXSIZE of XREAD and XREADGROUP.
#include <doctest/doctest.h>

#include <string>

#include "commands/testing/test_clients.h"
#include "commands/testing/test_server.h"

namespace cobnut::testing {
namespace {

// The streams x and y have three entries each. An entry takes 31 bytes of a reply, and a name 7.
struct TwoStreams {
  TestServer server;

  TwoStreams() {
    for (const std::string key : {"x", "y"}) {
      for (const char* id : {"1", "2", "3"}) server.run({"xadd", key, id, "f", "7"});
      server.run({"xgroup", "create", key, "g", "0"});
    }
  }
  std::string run(const std::string& request) { return server.run(request); }
  // Returns the names and ids of a reply: "x12y1".
  std::string read(const std::string& request) {
    const std::string reply = run(request);
    std::string found;
    for (size_t at = 0; (at = reply.find("[\"", at)) != std::string::npos; at += 2) {
      if (reply[at + 2] != 'f') found += reply[at + 2];
    }
    return found;
  }
};

TEST_CASE("stream budgets: they cover all streams, for new, pending and claimed entries") {
  constexpr struct {
    const char *options, *found;
  } kReads[] = {{"maxcount 2", "x12"},
                {"maxcount 3", "x123"},
                {"maxcount 4", "x123y1"},
                {"count 2 maxcount 3", "x12y1"},
                {"maxsize 1", "x1"},
                {"maxsize 38", "x1"},
                {"maxsize 39", "x12"},
                {"maxsize 100", "x123"},
                {"maxsize 101", "x123y1"},
                {"maxsize 39 maxcount 5", "x12"},
                {"maxcount 1 maxsize 999", "x1"},
                {"maxcount 9223372036854775807 maxsize 9223372036854775807", "x123y123"}};
  for (const auto& each : kReads) {
    const std::string options = each.options, as_group = "xreadgroup group g c " + options;
    CAPTURE(options);
    TwoStreams streams;
    CHECK(streams.read("xread " + options + " streams x y 0 0") == each.found);
    const std::string plain = streams.run("xread " + options + " streams x y 0 0");
    CHECK(streams.run(as_group + " streams x y > >") == plain);
    streams.run("xreadgroup group g c streams x y > >");
    CHECK(streams.run(as_group + " streams x y 0 0") == plain);
    CHECK(streams.read(as_group + " claim 0 streams x y > >") == each.found);
  }
}

TEST_CASE_FIXTURE(TwoStreams, "stream budgets: what is left out is not delivered") {
  CHECK(read("xreadgroup group g c count 2 maxcount 3 streams x y > >") == "x12y1");
  CHECK(read("xreadgroup group g c streams x y 0 0") == "x12y1");
  CHECK(read("xreadgroup group g c maxsize 1 noack streams y y > >") == "y2");
  CHECK(read("xreadgroup group g c streams x y > >") == "x3y3");
  CHECK(run("xreadgroup group g c maxcount 1 streams x y > >") == "nil");
  run("xdel x 1");
  CHECK(run("xreadgroup group g c maxsize 1 streams x 0") == R"([["x", [["1-0", nil]]]])");
  CHECK(read("xread maxsize 1 streams absent x y 0 3 2") == "y3");
}

TEST_CASE_FIXTURE(TwoStreams, "stream budgets: errors") {
  for (const std::string number : {"0", "-1", "x"}) {
    CHECK(run("xread maxcount " + number + " streams x 0") ==
          "-ERR MAXCOUNT must be a positive integer");
    CHECK(run("xreadgroup group g c maxsize " + number + " streams x >") ==
          "-ERR MAXSIZE must be a positive integer");
  }
  CHECK(run("xread maxcount 1 count 2 streams x 0") ==
        "-ERR MAXCOUNT must be greater than or equal to COUNT");
  CHECK(run("command getkeys xread maxcount 1 maxsize 1 streams x y 0 0") == R"(["x", "y"])");
}

TEST_CASE("stream budgets: they hold for a client that has waited") {
  constexpr ClientStep kSteps[] = {
      {3, "XGROUP CREATE x g 0 MKSTREAM", "3: +OK"},
      {1, "XREAD MAXCOUNT 1 BLOCK 0 STREAMS x $", ""},
      {2, "XREADGROUP GROUP g c MAXSIZE 1 BLOCK 0 STREAMS x >", ""},
      {3, "MULTI\r\nXADD x 1 f v\r\nXADD x 2 f v\r\nEXEC",
       "1: *1 *2 x *1 *2 1-0 *2 f v, 2: *1 *2 x *1 *2 1-0 *2 f v, "
       "3: +OK +QUEUED +QUEUED *2 1-0 2-0"},
  };
  run_steps(kSteps);
}

}  // namespace
}  // namespace cobnut::testing
