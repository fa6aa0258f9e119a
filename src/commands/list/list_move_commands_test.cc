// LMOVEM and BLMOVEM. The replies are those of the manual of Redis 8.10, and of its clients' tests.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "commands/testing/test_clients.h"
#include "commands/testing/test_random.h"

namespace cobnut::testing {
namespace {

TEST_CASE("LMOVEM: how many elements move, and in which order") {
  constexpr ClientStep kSteps[] = {
      {1, "RPUSH a 1 2 3 4 5 6 7 8 9", "1: :9"},
      {1, "LMOVEM a b LEFT RIGHT", "1: *1 1"},
      {1, "LMOVEM a b LEFT LEFT COUNT 2 OBO", "1: *2 3 2"},
      {1, "LMOVEM a b LEFT LEFT EXACTLY 2 BULK", "1: *2 4 5"},
      {1, "LMOVEM a b RIGHT LEFT count 2 bulk", "1: *2 8 9"},
      {1, "LMOVEM a b RIGHT RIGHT EXACTLY 3 OBO", "1: *-1"},
      {1, "LMOVEM a b RIGHT RIGHT COUNT 9223372036854775807 OBO", "1: *2 7 6"},
      {1, "LRANGE b 0 -1\r\nEXISTS a", "1: *9 8 9 4 5 3 2 1 7 6 :0"},
      {1, "LMOVEM a c LEFT LEFT\r\nLMOVEM a c LEFT LEFT COUNT 1 OBO\r\nEXISTS c", "1: *-1 *-1 :0"},
  };
  run_steps(kSteps);
}

TEST_CASE("LMOVEM: a refused request changes nothing") {
  TestServer server;
  server.run("rpush a 1 2");
  server.run("set text x");
  for (const std::string rest :
       {"up left", "left up", "left left count 1", "left left obo", "left left some 1 obo",
        "left left count 1 any", "left left count 1 obo bulk"})
    CHECK(server.run("lmovem a b " + rest) == "-ERR syntax error");
  for (const std::string count : {"count 0", "exactly -1", "count x"})
    CHECK(server.run("lmovem a b left left " + count + " obo") ==
          "-ERR count should be greater than 0");
  CHECK(server.run("lmovem a text left left").starts_with("-WRONGTYPE"));
  CHECK(server.run("lmovem text a left left").starts_with("-WRONGTYPE"));
  CHECK(server.run("blmovem a b left left -1") == "-ERR timeout is negative");
  CHECK(server.run("blmovem a b left left 0 count 1") == "-ERR syntax error");
  CHECK(server.run("llen a") == ":2");
}

Strings take_from_model(Strings& list, bool left, size_t count) {
  const auto first = left ? list.begin() : list.end() - static_cast<ptrdiff_t>(count);
  const auto last = first + static_cast<ptrdiff_t>(count);
  Strings taken(first, last);
  list.erase(first, last);
  return taken;
}

std::string quoted_array(Strings elements) {
  for (std::string& element : elements) element = in_quotes(element);
  return array(elements);
}

TEST_CASE("LMOVEM: every direction and order, also within a list, which keeps its TTL") {
  for (const size_t size : {1, 3, 1500}) {
    for (unsigned choice = 0; choice < 32; choice++) {
      const bool from_left = choice & 1, to_left = choice & 2, bulk = choice & 4, same = choice & 8;
      const size_t count = choice & 16 ? size : (size + 1) / 2;
      CAPTURE(size);
      CAPTURE(choice);
      TestServer server;
      Strings source, other = {"old"}, push = {"rpush", "a"};
      for (size_t i = 0; i < size; i++)
        source.push_back((i % 2 == 0 ? "element" : "") + std::to_string(i));
      push.insert(push.end(), source.begin(), source.end());
      server.run(push);
      server.run("expire a 100");
      server.run("rpush b old");
      Strings moved = take_from_model(source, from_left, count);
      if (!bulk && from_left == to_left) std::ranges::reverse(moved);
      Strings& target = same ? source : other;
      target.insert(to_left ? target.begin() : target.end(), moved.begin(), moved.end());
      CHECK(server.run({"lmovem", "a", same ? "a" : "b", from_left ? "left" : "right",
                        to_left ? "left" : "right", "exactly", std::to_string(count),
                        bulk ? "bulk" : "obo"}) == quoted_array(moved));
      CHECK(server.run("lrange a 0 -1") == quoted_array(source));
      CHECK(server.run("lrange b 0 -1") == quoted_array(other));
      CHECK(server.run("ttl a") == (source.empty() ? ":-2" : ":100"));
    }
  }
}

TEST_CASE("BLMOVEM: EXACTLY waits for enough elements, and holds no other client up") {
  constexpr ClientStep kSteps[] = {
      {4, "RPUSH q a", "4: :1"},
      {1, "BLMOVEM q done LEFT RIGHT 0 EXACTLY 3 BULK", ""},
      {2, "BLMOVEM q done LEFT RIGHT 0 EXACTLY 2 BULK", ""},
      {4, "RPUSH q b", "2: *2 a b, 4: :2"},
      {4, "RPUSH q c e", "4: :2"},
      {4, "LINSERT q BEFORE e d", "1: *3 c d e, 4: :3"},
      {4, "LRANGE done 0 -1\r\nEXISTS q", "4: *5 a b c d e :0"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLMOVEM: COUNT takes what comes, moves form a chain, and a transaction never waits") {
  constexpr ClientStep kSteps[] = {
      {1, "BLMOVEM a b LEFT RIGHT 0 COUNT 5 BULK", ""},
      {2, "BLMOVEM b c LEFT LEFT 0 EXACTLY 2 OBO", ""},
      {3, "BLMOVEM c d LEFT LEFT 0", ""},
      {4, "RPUSH a x y z", "1: *3 x y z, 2: *2 y x, 3: *1 y, 4: :3"},
      {4, "MULTI\r\nBLMOVEM b c LEFT LEFT 0 EXACTLY 2 OBO\r\nEXEC", "4: +OK +QUEUED *1 *-1"},
      {1, "BLMOVEM b text LEFT LEFT 0 EXACTLY 2 OBO", ""},
      {4, "SET text x\r\nRPUSH b w\r\nLLEN b",
       "1: -WRONGTYPE Operation against a key holding the wrong kind of value, 4: +OK :2 :2"},
  };
  run_steps(kSteps);
}

}  // namespace
}  // namespace cobnut::testing
