// Clients that wait for sorted sets. Every case runs twice: at home, and with commands that run
// away.
#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {

TEST_CASE("BZPOPMIN, BZPOPMAX: at once, or when there is an element") {
  constexpr ClientStep kSteps[] = {
      {1, "ZADD z 1 a 2.5 b 3 c", "1: :3"},
      {1, "BZPOPMIN y z 0", "1: *3 z a 1"},
      {1, "BZPOPMAX y z 0", "1: *3 z c 3"},
      {1, "BZPOPMAX z 0", "1: *3 z b 2.5"},
      {1, "BZPOPMIN y z 0", ""},
      {2, "BZPOPMAX z 0", ""},
      {4, "BLPOP z 0", ""},
      {3, "ZADD z 1 a 2 b 3 c\r\nZPOPMIN z", "1: *3 z a 1, 2: *3 z c 3, 3: :3 *2 b 2"},
      {3, "RPUSH z x", "3: :1, 4: *2 z x"},
      {1, "BZPOPMIN z", "1: -ERR wrong number of arguments for 'bzpopmin' command"},
      {1, "RPUSH l x\r\nBZPOPMIN y l 0",
       "1: :1 -WRONGTYPE Operation against a key holding the wrong kind of value"},
      {1, "MULTI\r\nBZPOPMIN y 0\r\nEXEC", "1: +OK +QUEUED *1 *-1"},
  };
  run_steps(kSteps);
}

TEST_CASE("BZMPOP: as many as there are and asked for, when one key has some") {
  constexpr ClientStep kSteps[] = {
      {1, "BZMPOP 0 2 y z MAX COUNT 2", ""},
      {2, "ZADD z 1 a 2 b 3 c", "1: *2 z *2 *2 c 3 *2 b 2, 2: :3"},
      {1, "BZMPOP 0 2 y z MIN", "1: *2 z *1 *2 a 1"},
      {1, "BZMPOP -1 0 y MIN", "1: -ERR numkeys should be greater than 0"},
      {1, "BZMPOP -1 1 y MIN", "1: -ERR timeout is negative"},
      {1, "BZMPOP 0 1 y LEFT", "1: -ERR syntax error"},
  };
  run_steps(kSteps);
}

TEST_CASE("BZPOPMIN: every command that stores a sorted set serves") {
  constexpr ClientStep kSteps[] = {
      {2, "ZADD from 1 a\r\nGEOADD g 13 38 p", "2: :1 :1"},
      {1, "BZPOPMIN z 0", ""},
      {2, "ZUNIONSTORE z 1 from", "1: *3 z a 1, 2: :1"},
      {1, "BZPOPMIN z 0", ""},
      {2, "ZRANGESTORE z from 0 -1", "1: *3 z a 1, 2: :1"},
      {1, "BZPOPMIN z 0", ""},
      {2, "ZINCRBY z 4 m", "1: *3 z m 4, 2: 4"},
      {1, "BZPOPMIN z 0", ""},
      {2, "GEORADIUS g 13 38 1 km STOREDIST z", "1: *3 z p 1.296162021782352e-4, 2: :1"},
  };
  run_steps(kSteps);
}

}  // namespace cobnut::testing
