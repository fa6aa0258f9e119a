// Clients that wait for lists. Every case runs twice: at home, and with commands that run away.
#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {

TEST_CASE("BLPOP: what is there is taken at once, from the first key that has some") {
  constexpr ClientStep kSteps[] = {
      {1, "RPUSH b x y z", "1: :3"},
      {1, "BLPOP a b 0", "1: *2 b x"},
      {1, "BRPOP a b 0", "1: *2 b z"},
      {1, "BLPOP a a b 0", "1: *2 b y"},
      {1, "EXISTS b", "1: :0"},
      {1, "SET s text", "1: +OK"},
      {1, "BLPOP a s 0", "1: -WRONGTYPE Operation against a key holding the wrong kind of value"},
      {1, "BLPOP a x", "1: -ERR timeout is not a float or out of range"},
      {1, "BLPOP a nan", "1: -ERR timeout is not a float or out of range"},
      {1, "BLPOP a -1", "1: -ERR timeout is negative"},
      {1, "BLPOP a inf", "1: -ERR timeout is out of range"},
      {1, "BLPOP a 1e16", "1: -ERR timeout is out of range"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: who came first is served first, one element each") {
  constexpr ClientStep kSteps[] = {
      {1, "BLPOP q 0", ""},
      {2, "BRPOP q 0", ""},
      {3, "BLPOP q 0", ""},
      {4, "RPUSH q a b", "1: *2 q a, 2: *2 q b, 4: :2"},
      {4, "RPUSH q c d", "3: *2 q c, 4: :2"},
      {4, "LRANGE q 0 -1", "4: *1 d"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: the next command of a pipeline does not take what a client waits for") {
  constexpr ClientStep kSteps[] = {
      {1, "BLPOP q 0", ""},
      {2, "RPUSH q a\r\nLPOP q\r\nRPUSH q b\r\nLPOP q", "1: *2 q a, 2: :1 $-1 :1 b"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: a client that waits for several keys is served once, and forgotten everywhere") {
  constexpr ClientStep kSteps[] = {
      {1, "BLPOP a b c d e a 0\r\nPING", ""},
      {2, "RPUSH d x\r\nRPUSH a y\r\nRPUSH e z", "1: *2 d x +PONG, 2: :1 :1 :1"},
      {2, "LPOP a\r\nLPOP e", "2: y z"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: a transaction serves at its end, and never waits itself") {
  constexpr ClientStep kSteps[] = {
      {1, "BLPOP q r 0", ""},
      {2, "MULTI\r\nRPUSH q a\r\nLPOP q\r\nRPUSH r b\r\nRPUSH q c\r\nEXEC",
       "1: *2 q c, 2: +OK +QUEUED +QUEUED +QUEUED +QUEUED *4 :1 a :1 :1"},
      {2,
       "MULTI\r\nBLPOP q r 0\r\nBLPOP x 0\r\nBLMOVE x y LEFT LEFT 0\r\nBLMPOP 0 1 x LEFT\r\nEXEC",
       "2: +OK +QUEUED +QUEUED +QUEUED +QUEUED *4 *2 r b *-1 $-1 *-1"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: a script serves at its end, and never waits itself") {
  constexpr ClientStep kSteps[] = {
      {1, "BLPOP q 0", ""},
      {2, "EVAL \"redis.call('RPUSH', KEYS[1], 1, 2) return redis.call('LPOP', KEYS[1])\" 1 q",
       "1: *2 q 2, 2: 1"},
      {2, "EVAL \"return redis.call('BLPOP', KEYS[1], 0)\" 1 q", "2: $-1"},
      {2, "EVAL \"return redis.call('BLMOVE', KEYS[1], KEYS[1], 'LEFT', 'LEFT', 0)\" 1 q",
       "2: $-1"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLPOP: any way in which a list gets there serves") {
  constexpr ClientStep kSteps[] = {
      {2, "RPUSH from 2 1\r\nSET text 1", "2: :2 +OK"},
      {1, "BLPOP to 0", ""},
      {2, "COPY text to", "2: :1"},  // another type: it goes on waiting
      {2, "DEL to", "2: :1"},
      {2, "COPY from to", "1: *2 to 2, 2: :1"},
      {2, "DEL to", "2: :1"},
      {1, "BLPOP to 0", ""},
      {2, "SORT from STORE to", "1: *2 to 1, 2: :2"},
      {2, "DEL to", "2: :1"},
      {1, "BLPOP to 0", ""},
      {2, "RENAME from to", "1: *2 to 2, 2: +OK"},
      {3, "SELECT 1\r\nBLPOP to 0", "3: +OK"},
      {2, "MOVE to 1", "2: :1, 3: *2 to 1"},
      {1, "BLPOP to 0", ""},
      {3, "RPUSH to 5", "3: :1"},
      {2, "SWAPDB 0 1", "1: *2 to 5, 2: +OK"},
      {1, "BLPOP to 0", ""},
      {2,
       "RESTORE to 0 \"\\x12\\x01\\x02\\x0b\\x0b\\x00\\x00\\x00\\x02\\x00\\x01\\x01\\x02\\x01"
       "\\xff\\x0b\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\"",
       "2: -ERR DUMP payload version or checksum are wrong"},
      {2, "LPUSH to 6", "1: *2 to 6, 2: :1"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLMOVE: waits for its source, and moves whatever the shards of the two") {
  constexpr ClientStep kSteps[] = {
      {1, "BLMOVE a b LEFT RIGHT 0", ""},
      {2, "RPUSH a x\r\nLPOP a\r\nLRANGE b 0 -1", "1: x, 2: :1 $-1 *1 x"},
      {1, "BLMOVE b a LEFT RIGHT 0", "1: x"},
      {1, "BRPOPLPUSH b c 0", ""},
      {2, "RPUSH b 1 2", "1: 2, 2: :2"},
      {2, "LRANGE b 0 -1\r\nLRANGE c 0 -1", "2: *1 1 *1 2"},
      {1, "BLMOVE a b LEFT UP 0", "1: -ERR syntax error"},
      {1, "BLMOVE a b LEFT LEFT x", "1: x"},
  };
  constexpr ClientStep kLast{1, "BLMOVE a b LEFT LEFT x",
                             "1: -ERR timeout is not a float or out of range"};
  std::vector<ClientStep> steps(std::begin(kSteps), std::end(kSteps));
  steps.back() = kLast;
  run_steps(steps);
}

TEST_CASE("BLMOVE: chains and circles") {
  for (const char* keys : {"a b c d", "k1 k2 k3 k4", "x y z w"}) {
    CAPTURE(keys);
    for (const bool away : {false, true}) {
      TestClients fixture(away);
      const std::string all(keys);
      std::vector<std::string> key;
      for (size_t at = 0; at < all.size();
           at = all.find(' ', at) == std::string::npos ? all.size() : all.find(' ', at) + 1)
        key.push_back(all.substr(at, all.find(' ', at) - at));
      // In the reverse order, so that nobody is there yet for whom the command itself looks.
      CHECK_EQ(fixture.send(3, "BLMOVE " + key[2] + " " + key[3] + " LEFT RIGHT 0"), "");
      CHECK_EQ(fixture.send(2, "BLMOVE " + key[1] + " " + key[2] + " LEFT RIGHT 0"), "");
      CHECK_EQ(fixture.send(1, "BLMOVE " + key[0] + " " + key[1] + " LEFT RIGHT 0"), "");
      CHECK_EQ(fixture.send(4, "BLPOP " + key[3] + " 0"), "");
      CHECK_EQ(fixture.send(5, "RPUSH " + key[0] + " x"),
               "1: x, 2: x, 3: x, 4: *2 " + key[3] + " x, 5: :1");
      CHECK_EQ(fixture.send(1, "BLMOVE " + key[0] + " " + key[1] + " LEFT RIGHT 0"), "");
      CHECK_EQ(fixture.send(2, "BLMOVE " + key[1] + " " + key[0] + " LEFT RIGHT 0"), "");
      CHECK_EQ(fixture.send(5, "RPUSH " + key[0] + " x"), "1: x, 2: x, 5: :1");
      CHECK_EQ(fixture.send(5, "LRANGE " + key[0] + " 0 -1"), "5: *1 x");
      CHECK(!fixture.anybody_registered());
    }
  }
}

TEST_CASE("BLMOVE: a target of another type is the client's error, and the next client is served") {
  constexpr ClientStep kSteps[] = {
      {3, "SET s text", "3: +OK"},
      {1, "BLMOVE a s LEFT RIGHT 0", ""},
      {2, "BLPOP a 0", ""},
      {3, "RPUSH a x",
       "1: -WRONGTYPE Operation against a key holding the wrong kind of value, 2: *2 a x, 3: :1"},
  };
  run_steps(kSteps);
}

TEST_CASE("BLMPOP: as many as there are and asked for") {
  constexpr ClientStep kSteps[] = {
      {1, "BLMPOP 0 2 a b LEFT COUNT 2", ""},
      {2, "RPUSH b x y z", "1: *2 b *2 x y, 2: :3"},
      {1, "BLMPOP 0 2 a b RIGHT COUNT 2", "1: *2 b *1 z"},
      {1, "BLMPOP x 0 a LEFT", "1: -ERR numkeys should be greater than 0"},
      {1, "BLMPOP x 1 a LEFT", "1: -ERR timeout is not a float or out of range"},
      {1, "BLMPOP 0 2 a LEFT", "1: -ERR syntax error"},
      {1, "BLMPOP 0 1 a LEFT COUNT 0", "1: -ERR count should be greater than 0"},
  };
  run_steps(kSteps);
}

TEST_CASE("a wait ends once: by its time, CLIENT UNBLOCK or the end of the connection") {
  for (const bool away : {false, true}) {
    CAPTURE(away);
    TestClients fixture(away);
    CHECK_EQ(fixture.send(1, "BLPOP a b 5\r\nPING"), "");
    CHECK_EQ(fixture.send(2, "BLMOVE a b LEFT LEFT 5"), "");
    CHECK_EQ(fixture.send(3, "BLPOP a b 0"), "");
    CHECK_EQ(fixture.pass_time(), "1: *-1 +PONG, 2: *-1");
    CHECK_EQ(fixture.send(4, "CLIENT UNBLOCK 1\r\nCLIENT UNBLOCK 3 ERROR\r\nCLIENT UNBLOCK 3"),
             "3: -UNBLOCKED client unblocked via CLIENT UNBLOCK, 4: :0 :1 :0");
    CHECK(!fixture.anybody_registered());
    CHECK_EQ(fixture.send(1, "BLPOP a b 0"), "");
    CHECK_EQ(fixture.send(2, "BLPOP a b 0"), "");
    fixture.leave(1);
    CHECK_EQ(fixture.send(3, "RPUSH a x y"), "2: *2 a x, 3: :2");
    CHECK(!fixture.anybody_registered());
  }
}

TEST_CASE("a client that was killed is passed over") {
  for (const bool away : {false, true}) {
    CAPTURE(away);
    TestClients fixture(away);
    CHECK_EQ(fixture.send(1, "BLPOP a 0"), "");
    CHECK_EQ(fixture.send(2, "BLPOP a 0"), "");
    fixture.client(1).info().kill();
    CHECK_EQ(fixture.send(3, "RPUSH a x"), "2: *2 a x, 3: :1");
    fixture.leave(1);
    CHECK(!fixture.anybody_registered());
  }
}

TEST_CASE("CLIENT REPLY: a command that waits counts as the one whose reply is skipped") {
  constexpr ClientStep kSteps[] = {
      {1, "CLIENT REPLY SKIP\r\nBLPOP a 0\r\nPING", ""},
      {2, "RPUSH a x", "1: +PONG, 2: :1"},
  };
  run_steps(kSteps);
}

}  // namespace cobnut::testing
