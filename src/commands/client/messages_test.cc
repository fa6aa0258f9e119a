// Messages that clients get unasked: published ones, keyspace notifications, and those of client
// tracking. Every case runs twice: at home, and with commands that run away.
#include <doctest/doctest.h>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {

TEST_CASE("messages: a channel's come in order, those of EXEC too") {
  constexpr ClientStep kSteps[] = {
      {1, "SUBSCRIBE news", "1: *3 subscribe news :1"},
      {2, "PUBLISH news a\r\nPUBLISH news b", "1: *3 message news a *3 message news b, 2: :1 :1"},
      {2, "MULTI\r\nPUBLISH news c\r\nPUBLISH news d\r\nEXEC",
       "1: *3 message news c *3 message news d, 2: +OK +QUEUED +QUEUED *2 :1 :1"},
      {1, "UNSUBSCRIBE news", "1: *3 unsubscribe news :0"},
      {2, "PUBLISH news e", "2: :0"},
  };
  run_steps(kSteps);
}

TEST_CASE("messages: a client that tracks keys is told once of each that it has read") {
  constexpr ClientStep kSteps[] = {
      {1, "SUBSCRIBE __redis__:invalidate", "1: *3 subscribe __redis__:invalidate :1"},
      {2, "CLIENT TRACKING ON REDIRECT 1", "2: +OK"},
      {3, "MSET a 1 b 2 c 3", "3: +OK"},
      {2, "GET a", "2: 1"},
      {3, "SET b 3", "3: +OK"},
      {3, "SET a 2", "1: *3 message __redis__:invalidate *1 a, 3: +OK"},
      {3, "SET a 3", "3: +OK"},
      {2, "MGET b c", "2: *2 3 3"},
      {3, "MULTI\r\nDEL c\r\nEXEC",
       "1: *3 message __redis__:invalidate *1 c, 3: +OK +QUEUED *1 :1"},
      {3, "FLUSHDB", "1: *3 message __redis__:invalidate $-1, 3: +OK"},
      {2, "CLIENT TRACKING OFF\r\nGET a", "2: +OK $-1"},
      {3, "SET a 4", "3: +OK"},
  };
  run_steps(kSteps);
}

TEST_CASE("messages: a client that reads a key after a change is not told of that change") {
  constexpr ClientStep kSteps[] = {
      {1, "SUBSCRIBE __redis__:invalidate", "1: *3 subscribe __redis__:invalidate :1"},
      {2, "CLIENT TRACKING ON REDIRECT 1", "2: +OK"},
      {2, "SET a 1\r\nGET a", "2: +OK 1"},
      {3, "SET a 2", "1: *3 message __redis__:invalidate *1 a, 3: +OK"},
      {2, "MULTI\r\nMSET a 1 b 1\r\nMGET a b\r\nEXEC", "2: +OK +QUEUED +QUEUED *2 +OK *2 1 1"},
      {2, "MULTI\r\nSET a 2\r\nGET a\r\nEXEC",
       "1: *3 message __redis__:invalidate *1 a, 2: +OK +QUEUED +QUEUED *2 +OK 2"},
      {2, "MULTI\r\nFLUSHDB\r\nGET a\r\nEXEC",
       "1: *3 message __redis__:invalidate $-1, 2: +OK +QUEUED +QUEUED *2 +OK $-1"},
      {3, "SET a 3", "1: *3 message __redis__:invalidate *1 a, 3: +OK"},
  };
  run_steps(kSteps);
}

TEST_CASE("messages: changes are told while clients wait for keys") {
  constexpr ClientStep kSteps[] = {
      {1, "SUBSCRIBE __redis__:invalidate", "1: *3 subscribe __redis__:invalidate :1"},
      {2, "CLIENT TRACKING ON REDIRECT 1\r\nGET a", "2: +OK $-1"},
      {3, "BLPOP list 0", ""},
      {2, "MULTI\r\nSET a 1\r\nRPUSH list x\r\nEXEC",
       "1: *3 message __redis__:invalidate *1 a, 2: +OK +QUEUED +QUEUED *2 +OK :1, 3: *2 list x"},
      {3, "BLPOP list 0", ""},
      {2, "GET a\r\nFLUSHDB", "1: *3 message __redis__:invalidate $-1, 2: 1 +OK"},
      {2, "RPUSH list y", "2: :1, 3: *2 list y"},
  };
  run_steps(kSteps);
}

TEST_CASE("messages: changes of keys are published") {
  constexpr ClientStep kSteps[] = {
      {2, "CONFIG SET notify-keyspace-events Eg$l", "2: +OK"},
      {1, "PSUBSCRIBE __keyevent*", "1: *3 psubscribe __keyevent* :1"},
      {2, "SET a 1", "1: *4 pmessage __keyevent* __keyevent@0__:set a, 2: +OK"},
      {2, "RPUSH q x\r\nDEL a q",
       "1: *4 pmessage __keyevent* __keyevent@0__:rpush q *4 pmessage __keyevent* "
       "__keyevent@0__:del a *4 pmessage __keyevent* __keyevent@0__:del q, 2: :1 :2"},
      {2, "SADD s x", "2: :1"},
      {2, "SET a 1 PXAT 1", "2: +OK"},
      {2, "SET a 1", "1: *4 pmessage __keyevent* __keyevent@0__:set a, 2: +OK"},
      {2, "SET a 2 PXAT 1", "1: *4 pmessage __keyevent* __keyevent@0__:del a, 2: +OK"},
  };
  run_steps(kSteps);
}

// As Valkey 9.1 has them for MSETEX, and Redis 8.8 for INCREX.
TEST_CASE("messages: the events of MSETEX and INCREX with a time in the past") {
  constexpr ClientStep kSteps[] = {
      {2, "MSET a 5 n 5 f 5", "2: +OK"},
      {2, "SET kept 5 EX 100", "2: +OK"},
      {2, "CONFIG SET notify-keyspace-events EAn", "2: +OK"},
      {1, "PSUBSCRIBE __keyevent*", "1: *3 psubscribe __keyevent* :1"},
      {2, "MSETEX 1 a 1 PXAT 1",
       "1: *4 pmessage __keyevent* __keyevent@0__:set a *4 pmessage __keyevent* "
       "__keyevent@0__:expire a *4 pmessage __keyevent* __keyevent@0__:expired a, 2: :1"},
      {2, "MSETEX 1 a 1 EXAT 1 NX",
       "1: *4 pmessage __keyevent* __keyevent@0__:new a *4 pmessage __keyevent* __keyevent@0__:set "
       "a *4 pmessage __keyevent* __keyevent@0__:expire a *4 pmessage __keyevent* "
       "__keyevent@0__:expired a, 2: :1"},
      {2, "INCREX n PXAT 1", "1: *4 pmessage __keyevent* __keyevent@0__:del n, 2: *2 :6 :1"},
      {2, "INCREX n PXAT 1", "2: *2 :1 :1"},
      {2, "INCREX f BYFLOAT 1.5 EXAT 1",
       "1: *4 pmessage __keyevent* __keyevent@0__:del f, 2: *2 6.5 1.5"},
      {2, "INCREX kept PXAT 1 ENX",
       "1: *4 pmessage __keyevent* __keyevent@0__:incrby kept, 2: *2 :6 :1"},
      {2, "DBSIZE", "2: :1"},
  };
  run_steps(kSteps);
}

}  // namespace cobnut::testing
