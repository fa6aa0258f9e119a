// SUNIONCARD and SDIFFCARD, which count what SUNION and SDIFF return.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "commands/testing/test_random.h"

namespace cobnut::testing {
namespace {

void add_numbered(TestServer& server, const std::string& key, const std::string& prefix, int first,
                  int count) {
  for (const std::string command : {"sadd", "pfadd"}) {
    Strings argv = {command, command == "sadd" ? key : "log:" + key};
    for (int i = first; i < first + count; i++) argv.push_back(prefix + std::to_string(i));
    server.run(argv);
  }
}

TEST_CASE("SUNIONCARD, SDIFFCARD: they count like the commands that store, in all encodings") {
  TestServer server;
  add_numbered(server, "ints", "", 0, 40);
  add_numbered(server, "mixed", "", 30, 20);
  add_numbered(server, "mixed", "m", 0, 20);
  add_numbered(server, "table", "m", 10, 700);
  add_numbered(server, "table", "", 35, 10);
  const Strings names = {"ints", "mixed", "table", "absent"};
  for (size_t choice = 0; choice < 64; choice++) {
    const Strings keys = {names[choice % 4], names[choice / 4 % 4], names[choice / 16]};
    const std::string list = keys[0] + " " + keys[1] + " " + keys[2];
    CAPTURE(list);
    for (const std::string command : {"sunion", "sdiff"}) {
      const std::string count = server.run(command + "store result " + list);
      const std::string request = command + "card 3 " + list;
      CHECK(server.run(request) == count);
      CHECK(server.run(request + " limit 0") == count);
      CHECK(server.run(request + " limit 45") ==
            ":" + std::to_string(std::min(45, std::stoi(count.substr(1)))));
    }
    CHECK(server.run("sunioncard 3 " + list + " approx") ==
          server.run({"pfcount", "log:" + keys[0], "log:" + keys[1], "log:" + keys[2]}));
  }
  CHECK(server.run("sunioncard 2 ints table approx limit 100") == ":100");
  CHECK(server.run("sunioncard 3 ints ints ints limit 50 approx") == ":40");
}

TEST_CASE("SUNIONCARD, SDIFFCARD: expired members do not count") {
  TestServer server;
  server.run("sadd a 1 2 3");
  server.run("sadd b 2 4");
  server.run("spexpire a 10 members 2 1 2");
  server.now_ms += 20;
  CHECK(server.run("sunioncard 2 a b") == ":3");
  CHECK(server.run("sunioncard 2 a b approx") == ":3");
  CHECK(server.run("sdiffcard 2 a b") == ":1");
  CHECK(server.run("sdiffcard 2 b a") == ":2");
}

TEST_CASE("SUNIONCARD, SDIFFCARD: errors") {
  TestServer server;
  server.run("set text x");
  for (const std::string command : {"sunioncard", "sdiffcard"}) {
    CHECK(server.run(command + " 0 a") == "-ERR numkeys should be greater than 0");
    CHECK(server.run(command + " 2 a").starts_with("-ERR Number of keys"));
    CHECK(server.run(command + " 1 a limit -1") == "-ERR LIMIT can't be negative");
    CHECK(server.run(command + " 1 a limit") == "-ERR syntax error");
    CHECK(server.run(command + " 2 a text").starts_with("-WRONGTYPE"));
  }
  CHECK(server.run("sdiffcard 1 a approx") == "-ERR syntax error");
  CHECK(server.run("sintercard 1 a approx") == "-ERR syntax error");
}

}  // namespace
}  // namespace cobnut::testing
