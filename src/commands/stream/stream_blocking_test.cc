// Clients that wait for streams. Every case runs twice: at home, and with commands that run away.
#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {

TEST_CASE("XREAD BLOCK: everybody who waits reads the entry") {
  constexpr ClientStep kSteps[] = {
      {1, "XREAD BLOCK 0 STREAMS s $", ""},
      {2, "XREAD BLOCK 0 COUNT 1 STREAMS t s 0 0", ""},
      {3, "XADD s 1-1 f v", "1: *1 *2 s *1 *2 1-1 *2 f v, 2: *1 *2 s *1 *2 1-1 *2 f v, 3: 1-1"},
      {1, "XREAD BLOCK 0 STREAMS s 0", "1: *1 *2 s *1 *2 1-1 *2 f v"},
      {1, "XREAD BLOCK 0 STREAMS s $", ""},
      {3, "XADD s 1-2 f w", "1: *1 *2 s *1 *2 1-2 *2 f w, 3: 1-2"},
      {1, "XREAD BLOCK 0 STREAMS s 1-5", ""},
      {3, "XADD s 1-3 f x", "3: 1-3"},
      {3, "XADD s 1-6 f y", "1: *1 *2 s *1 *2 1-6 *2 f y, 3: 1-6"},
      {1, "MULTI\r\nXREAD BLOCK 0 STREAMS s $\r\nEXEC", "1: +OK +QUEUED *1 *-1"},
      {1, "XREAD BLOCK 9223372036854775807 STREAMS s $", "1: -ERR timeout is out of range"},
  };
  run_steps(kSteps);
}

TEST_CASE("XREAD BLOCK: a transaction that adds and removes, and a stream that comes back") {
  constexpr ClientStep kSteps[] = {
      {1, "XREAD BLOCK 0 STREAMS s 0", ""},
      {2, "MULTI\r\nXADD s 1-1 f v\r\nDEL s\r\nEXEC", "2: +OK +QUEUED +QUEUED *2 1-1 :1"},
      {2, "RPUSH s x\r\nDEL s", "2: :1 :1"},
      {2, "XADD s 2-1 f v", "1: *1 *2 s *1 *2 2-1 *2 f v, 2: 2-1"},
  };
  run_steps(kSteps);
}

TEST_CASE("XREADGROUP BLOCK: each entry comes to one consumer, first come first served") {
  constexpr ClientStep kSteps[] = {
      {3, "XGROUP CREATE s g $ MKSTREAM", "3: +OK"},
      {1, "XREADGROUP GROUP g ann BLOCK 0 STREAMS s >", ""},
      {2, "XREADGROUP GROUP g bob BLOCK 0 STREAMS s >", ""},
      {3, "XADD s 1-1 f v", "1: *1 *2 s *1 *2 1-1 *2 f v, 3: 1-1"},
      {3, "XADD s 1-2 f v", "2: *1 *2 s *1 *2 1-2 *2 f v, 3: 1-2"},
      {3, "XPENDING s g", "3: *4 :2 1-1 1-2 *2 *2 ann 1 *2 bob 1"},
      {1, "XREADGROUP GROUP g ann BLOCK 0 STREAMS s 0", "1: *1 *2 s *1 *2 1-1 *2 f v"},
  };
  run_steps(kSteps);
}

TEST_CASE("XREADGROUP BLOCK: an error when the group has gone, or the stream") {
  const std::string gone =
      "1: -NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option, 2: ";
  const std::string wrong =
      "1: -WRONGTYPE Operation against a key holding the wrong kind of value, 2: ";
  struct End {
    const char* lines;
    std::string replies;
  };
  const End ends[] = {
      {"DEL s", gone + ":1"},           {"XGROUP DESTROY s g", gone + ":1"},
      {"FLUSHDB", gone + "+OK"},        {"SWAPDB 0 1", gone + "+OK"},
      {"RENAME s other", gone + "+OK"}, {"SET s text", wrong + "+OK"},
      {"PEXPIREAT s 1", gone + ":1"},
  };
  for (const bool away : {false, true}) {
    for (const End& end : ends) {
      CAPTURE(away);
      CAPTURE(end.lines);
      TestClients fixture(away);
      CHECK_EQ(fixture.send(2, "XGROUP CREATE s g $ MKSTREAM"), "2: +OK");
      CHECK_EQ(fixture.send(1, "XREADGROUP GROUP g ann BLOCK 0 STREAMS s >"), "");
      CHECK_EQ(fixture.send(2, end.lines), end.replies);
      CHECK(!fixture.anybody_registered());
    }
  }
}

}  // namespace cobnut::testing
