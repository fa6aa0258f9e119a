// Which shards a script locks, and what it finds there. The keys a, b, c and d are in four
// different shards.
#include <doctest/doctest.h>

#include <string>

#include "base/clock.h"
#include "commands/testing/test_clients.h"
#include "shard/sequencer.h"

namespace cobnut::testing {
namespace {

// With `a` as its only declared key.
std::string eval(const std::string& body) { return "eval \"" + body + "\" 1 a"; }

struct Scripts {
  // Another loop, whose clock is ten seconds ahead, has used the shard of this key.
  void advance_clock_of(Bytes key) {
    fixture.shard_of(key).advance_clock(monotonic_clock_ms() + 10'000);
  }
  ~Scripts() {
    for (const Shard* shard : fixture.server.shards) CHECK(shard->lock.word() == 0);
  }
  TestClients fixture{false};
};

struct OtherLoop : ScriptLockWaiter {
  void on_script_lock_free() override {}
};

TEST_CASE_FIXTURE(Scripts, "script shards: a busy shard that it does not use is no obstacle") {
  Intruder intruder(fixture.shard_of("d"));
  CHECK(fixture.send(1, eval("redis.call('set','a',1) return redis.call('incr','b')")) == "1: :1");
  intruder.unlock();
}

TEST_CASE_FIXTURE(Scripts, "script shards: it keeps what it has while it waits for another") {
  Intruder intruder(fixture.shard_of("d"));
  const std::string script = eval("redis.call('set','b',1) redis.call('set','d',1) return 7");
  CHECK(fixture.send_beside_script(1, script).empty());
  CHECK(fixture.send_beside_script(2, "get b").empty());
  CHECK(fixture.send_beside_script(3, "incr c") == "3: :1");
  CHECK(fixture.send_beside_script(4, "eval \"return redis.call('incr','c')\" 1 c").empty());
  CHECK(fixture.send_beside_script(5, "mget c d").empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: :7, 2: 1, 4: :2, 5: *2 1 1");
}

TEST_CASE_FIXTURE(Scripts, "script shards: one that waits can be killed, and runs nothing more") {
  Intruder intruder(fixture.shard_of("d"));
  const std::string script = eval("redis.pcall('get','d') return redis.pcall('set','a',1)");
  CHECK(fixture.send_beside_script(1, script).empty());
  CHECK(fixture.send_beside_script(2, "script kill") ==
        "1: -ERR Script killed by user with SCRIPT KILL., 2: +OK");
  intruder.unlock();
  CHECK(fixture.send(1, "exists a d") == "1: :0");
}

TEST_CASE_FIXTURE(Scripts, "script shards: a command over all keys locks all shards") {
  CHECK(fixture.send(1, "mset b 1 c 1 d 1") == "1: +OK");
  Intruder intruder(fixture.shard_of("c"));
  CHECK(fixture.send_beside_script(1, eval("return redis.call('dbsize')")).empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: :3");
}

TEST_CASE_FIXTURE(Scripts, "script shards: it locks the targets of blocked clients") {
  CHECK(fixture.send(2, "blmove b c left left 0").empty());
  CHECK(fixture.send(3, "blmove c d left left 0").empty());
  Intruder intruder(fixture.shard_of("d"));
  CHECK(fixture.send_beside_script(1, eval("return redis.call('lpush','b','x')")).empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: :1, 2: x, 3: x");
  CHECK(fixture.send(1, "lrange d 0 -1") == "1: *1 x");
}

TEST_CASE_FIXTURE(Scripts, "script shards: what has expired in a later shard is gone") {
  fixture.send(1, "set b 1 px 5000\r\nhset c f 1 g 2\r\nhpexpire c 5000 fields 1 f");
  advance_clock_of("b");
  advance_clock_of("c");
  CHECK(fixture.send(1, eval("return {redis.call('persist','b'), redis.call('hkeys','c')}")) ==
        "1: *2 :0 *1 g");
}

TEST_CASE_FIXTURE(Scripts, "script shards: no key expires inside the script that set it") {
  advance_clock_of("b");
  CHECK(fixture.send(1, eval("redis.call('set','b','x','px',5000) "
                             "return {redis.call('get','b'), redis.call('pttl','b')}")) ==
        "1: *2 x :5000");
  CHECK(fixture.send(1, "get b") == "1: $-1");
}

TEST_CASE_FIXTURE(Scripts, "script shards: a client that begins to track meanwhile is told") {
  Intruder intruder(fixture.shard_of("d"));
  const std::string script = eval("redis.call('get','d') redis.call('set','c',1) return 7");
  CHECK(fixture.send_beside_script(1, script).empty());
  fixture.send_beside_script(2, "hello 3\r\nclient tracking on\r\nget c");
  intruder.unlock();
  CHECK(fixture.settle() == "1: :7, 2: >2 invalidate *1 c");
}

TEST_CASE_FIXTURE(Scripts, "script shards: a pause that gets the script lock first postpones it") {
  OtherLoop other;
  REQUIRE(sequencer().try_lock_scripts(other));
  CHECK(fixture.send(1, eval("return redis.call('incr','a')")).empty());
  CHECK(fixture.send(2, "client pause 100000 write") == "2: +OK");
  sequencer().unlock_scripts(fixture.mailbox);
  CHECK(fixture.send(2, "get a") == "2: $-1");
  CHECK(fixture.send(2, "client unpause") == "1: :1, 2: +OK");
}

}  // namespace
}  // namespace cobnut::testing
