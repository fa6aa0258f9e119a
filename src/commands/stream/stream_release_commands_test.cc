// XNACK, and XREADGROUP CLAIM, which takes what it releases.
#include <doctest/doctest.h>

#include "commands/testing/test_server.h"

namespace cobnut::testing {
namespace {

// Ann got 1-0 and 2-0 30 ms ago, and 3-0 and 4-0 50 ms ago. 5-0 is new.
struct BusyGroup {
  BusyGroup() {
    for (int i = 1; i <= 5; i++) run("xadd s " + std::to_string(i) + " f v");
    run("xgroup create s g 0");
    run("xreadgroup group g ann count 4 streams s >");
    server.now_ms += 50;
    run("xclaim s g ann 0 1 2 idle 30");
  }
  std::string run(std::string_view line) { return server.run(line); }

  TestServer server;
};

TEST_CASE_FIXTURE(BusyGroup, "XNACK: entries lose their consumer, and the mode sets their count") {
  CHECK(run("xnack s g silent ids 2 1 5") == ":1");
  CHECK(run("xnack s g fail ids 1 2") == ":1");
  CHECK(run("xnack s g fatal ids 1 3") == ":1");
  CHECK(run("xnack s g fatal force retrycount 7 ids 2 5 6") == ":1");
  CHECK(run("xnack s g fail ids 2 4 x").starts_with("-ERR Invalid stream ID"));
  CHECK(run("xgroup delconsumer s g ann") == ":1");
  CHECK(run("xpending s g") == R"([:4, "1-0", "5-0", []])");
  CHECK(run("xpending s g idle 9000000000000 - + 9") ==
        R"([["1-0", "", :-1, :1], ["2-0", "", :-1, :2], ["3-0", "", :-1, :9223372036854775807], )"
        R"(["5-0", "", :-1, :7]])");
  CHECK(run("xinfo stream s full").find(R"("nacked-count", :4)") != std::string::npos);
  CHECK(run("xack s g 1 2 5") == ":3");
  run("xautoclaim s g bob 9000000000000 0");
  CHECK(run("xpending s g - + 9") == R"([["3-0", "bob", :0, :9223372036854775807]])");
  CHECK(run("xinfo stream s full").find("nacked-count") == std::string::npos);
}

TEST_CASE_FIXTURE(BusyGroup, "XREADGROUP CLAIM: released, then longest idle, then new entries") {
  run("xnack s g fail ids 2 4 2");
  run("copy s t");
  run("restore u 0 " + run("dump s"));
  for (const std::string key : {"s", "t", "u"}) {
    CHECK(run("xreadgroup group g bob claim 30 streams " + key + " >") ==
          "[[" + in_quotes(key) +
              R"(, [["4-0", ["f", "v"], :1700000000050, :1], )"
              R"(["2-0", ["f", "v"], :1700000000050, :2], ["3-0", ["f", "v"], :50, :1], )"
              R"(["1-0", ["f", "v"], :30, :2], ["5-0", ["f", "v"], :0, :0]]]])");
  }
}

TEST_CASE_FIXTURE(BusyGroup, "XREADGROUP CLAIM: COUNT, NOACK, deleted entries and history") {
  run("xdel s 3");
  CHECK(run("xreadgroup group g bob claim 31 count 1 noack streams s s s > > >") ==
        R"([["s", [["4-0", ["f", "v"], :50, :1]]], ["s", [["5-0", ["f", "v"], :0, :0]]]])");
  CHECK(run("xreadgroup group g bob claim 0 streams s 0") == R"([["s", [["4-0", ["f", "v"]]]]])");
  CHECK(run("xgroup delconsumer s g ann") == ":3");
  CHECK(run("xreadgroup group g eve claim 0 streams s >") ==
        R"([["s", [["4-0", ["f", "v"], :0, :3]]]])");
}

}  // namespace
}  // namespace cobnut::testing
