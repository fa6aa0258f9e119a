// Idempotent producers. The replies are those of Redis 8.8, at a clock that stands still.
#include <doctest/doctest.h>

#include "commands/testing/test_views.h"
#include "executor/replay.h"

namespace cobnut::testing {
namespace {

const Producers& producers_in(TestServer& server, const std::string& key) {
  const auto& stream = *static_cast<const StreamValue*>(found_in(server, key)->collection());
  REQUIRE(stream.producers() != nullptr);
  return *stream.producers();
}

TEST_CASE("XADD IDMP: a message is added once, while its producer's queue has it") {
  constexpr Step kSteps[] = {
      {"config set stream-idmp-maxsize 2 stream-idmp-duration 7", "+OK"},
      {"xadd s idmp p a * f v", R"("1700000000000-0")"},
      {"xadd s maxlen 0 idmp p a * f other", R"("1700000000000-0")"},
      {"xlen s", ":1"},
      {"xadd s idmp q a * f v", R"("1700000000000-1")"},
      {"xadd s idmpauto p * f v g w", R"("1700000000000-2")"},
      {"xadd s idmpauto p * g w f v", R"("1700000000000-2")"},
      {"xidmprecord s p a 1700000000000-0", "+OK"},
      {"xidmprecord s p a 1700000000000-1",
       "-ERR IID already exists for this producer with a different stream ID"},
      {"xidmprecord s p b 5-5", "-ERR No such message in stream"},
      {"xidmprecord s p b 1700000000000-1", "+OK"},
      {"xadd s idmp p a maxlen 0 * f v", R"("1700000000000-3")"},
      {"xcfgset s idmp-maxsize 2", "+OK"},
      {"xadd s idmp p b * f v", R"("1700000000000-1")"},
      {"xinfo stream s full",
       R"(["length", :0, "radix-tree-keys", :0, "radix-tree-nodes", :1, "last-generated-id", )"
       R"("1700000000000-3", "max-deleted-entry-id", "0-0", "entries-added", :4, )"
       R"("recorded-first-entry-id", "0-0", "idmp-duration", :7, "idmp-maxsize", :2, )"
       R"("pids-tracked", :2, "iids-tracked", :3, "iids-added", :5, "iids-duplicates", :3, )"
       R"("entries", [], "groups", []])"},
      {"xcfgset s idmp-maxsize 3", "+OK"},
      {"xadd s idmp p b * f v", R"("1700000000000-4")"},
      {"xadd s idmp p c 5-* f v",
       "-ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"},
      {"xcfgset s idmp-maxsize 10001", "-ERR IDMP-MAXSIZE must be between 1 and 10000 entries"},
      {"xcfgset none idmp-maxsize 1", "-ERR no such key"},
  };
  TestServer server;
  for (const Step& step : kSteps)
    CHECK_MESSAGE(server.run(step.request) == step.reply, step.request);
}

TEST_CASE("XADD IDMPAUTO: the iid is that in a DUMP of Redis 8.8") {
  const Bytes pairs[] = {"name", "Ann", "age", "31", "city", "Paris", "k", ""};
  CHECK(iid_of_content(pairs) ==
        "\x58\x83\x8a\x4b\xa1\x2a\xdc\xc5\xbc\x21\xc6\xd0\x8e\x5b\x1f\xf0");
}

TEST_CASE("XADD IDMP: iids count as memory, and expire without a command or an event") {
  TestServer server;
  server.run("xadd s maxlen 0 * f v");
  server.run("xcfgset s idmp-duration 2");
  const auto bytes = [&](const char* key) { return found_in(server, key)->collection()->bytes(); };
  const size_t without_iids = bytes("s");
  for (int i = 0; i < 1000; i++)
    server.run("xadd s maxlen 0 idmp " + std::to_string(i) + " a * f v");
  CHECK(bytes("s") > without_iids + 1000 * sizeof(Producers::Iid));
  server.run("copy s copied");
  server.run("restore restored 0 " + server.run("dump s"));
  server.run("rename restored renamed");
  server.events();
  server.now_ms += 2000;
  server.run_background();
  for (const std::string key : {"s", "copied", "renamed"})
    CHECK(server.run("xadd " + key + " idmp 0 a * f v") == R"("1700000000000-1")");
  CHECK(!producers_in(server, "s").find({"0", "a"}, server.now_ms + 1));
  CHECK(producers_in(server, "s").tracked(server.now_ms + 1).producers == 0);
  for (int i = 0; i < 10; i++) {
    server.now_ms += 1000;
    server.run_background();
  }
  for (const char* key : {"s", "copied", "renamed"}) CHECK(bytes(key) == without_iids);
  CHECK(server.events().empty());
}

TEST_CASE("XADD IDMP: a replica follows its master's verdicts, and frees what has expired") {
  TestServer server;
  Replay replica(server.server);
  for (const char* line :
       {"xadd s idmp old a 1-1 f v", "xadd s idmp old a * f v",
        "xadd s idmp p a 9000000000000-1 f v", "xadd s idmp p a 9000000000000-2 f v"}) {
    const Strings argv = split_line(line);
    CHECK(replica.run_request(std::vector<Bytes>(argv.begin(), argv.end()), 0)->empty());
  }
  CHECK(producers_in(server, "s").stored_iids() == 1);
  CHECK(server.run("xadd s idmp p a * f v") == R"("9000000000000-2")");
  CHECK(server.run("xlen s") == ":3");
}

TEST_CASE("XCFGSET: limits that equal the defaults survive DUMP") {
  TestServer server;
  server.run("config set stream-idmp-maxsize 5");
  server.run("xadd s * f v");
  CHECK(server.run("dump s").starts_with(R"("\x13)"));  // the form of Redis 7.0
  server.run("xcfgset s idmp-maxsize 100");
  server.run("restore t 0 " + server.run("dump s"));
  CHECK(producers_in(server, "t").limits.iids == 100);
}

}  // namespace
}  // namespace cobnut::testing
