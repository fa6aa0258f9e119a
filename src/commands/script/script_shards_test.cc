// Which shards a script locks, and what it finds there. The keys a, b, c and d are in four
// different shards.
#include <doctest/doctest.h>

#include <string>

#include "base/clock.h"
#include "commands/testing/test_clients.h"
#include "script/script_running.h"
#include "shard/sequencer.h"

namespace cobnut::testing {
namespace {

// With `a` as its only declared key.
std::string eval(const std::string& body) { return "eval \"" + body + "\" 1 a"; }

struct Scripts {
  // Without a threshold, SCRIPT KILL ends a script at once.
  Scripts() { CHECK(fixture.send(9, "config set busy-reply-threshold 0") == "9: +OK"); }
  // The script begins, and waits for `d`. Meanwhile time passes, and another loop uses `b` and `c`.
  std::string run_overtaken(const std::string& body, int64_t ms) {
    Intruder intruder(fixture.shard_of("d"));
    CHECK(fixture.send_beside_script(1, eval("redis.call('get','d') " + body)).empty());
    let_clock_advance(ms);
    for (const Bytes key : {"b", "c"})
      fixture.shard_of(key).keyspace.set_time(timestamp_now(monotonic_clock_ms()));
    intruder.unlock();
    return fixture.settle();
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
  fixture.send(1, "set b 1 px 20\r\nhset c f 1 g 2\r\nhpexpire c 20 fields 1 f");
  CHECK(run_overtaken("return {redis.call('persist','b'), redis.call('hkeys','c')}", 21) ==
        "1: *2 :0 *1 g");
}

TEST_CASE_FIXTURE(Scripts, "script shards: no key expires inside the script that set it") {
  CHECK(run_overtaken("redis.call('set','b','x','px',1) "
                      "return {redis.call('get','b'), redis.call('pttl','b')}",
                      2) == "1: *2 x :1");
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

// ---- proven scripts

// Loads the script. Returns a request for it that only lacks its key.
std::string loaded(Bytes text) {
  REQUIRE(load_script(text, true).ok());
  return "evalsha " + script_sha(text) + " 1 ";
}

struct ProvenScripts : Scripts {
  static constexpr const char* kIncr = "return redis.call('incr',KEYS[1])";
  ~ProvenScripts() { script_store().flush(); }

  const std::string proven = loaded(kIncr), unproven = loaded("return redis.call('incr','b')");
  const std::string endless = loaded("while true do end");
  OtherLoop other;
};

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: only they go without the script lock") {
  const std::string begin = "multi\r\n" + proven + "a\r\n";
  REQUIRE(sequencer().try_lock_scripts(other));
  CHECK(fixture.send(1, proven + "a\r\n" + eval(kIncr)) == "1: :1 :2");
  CHECK(fixture.send(1, begin + "incr c\r\nexec") == "1: +OK +QUEUED +QUEUED *2 :3 :1");
  CHECK(fixture.send(2, unproven + "a").empty());
  CHECK(fixture.send(3, begin + unproven + "a\r\nexec") == "3: +OK +QUEUED +QUEUED");
  CHECK(fixture.send(4, eval("return 'not compiled yet'")).empty());
  sequencer().unlock_scripts(fixture.mailbox);
  CHECK(fixture.settle() == "2: :1, 3: *2 :4 :2, 4: not compiled yet");
  CHECK(fixture.server.sum(&LoopCounters::proven_script_calls) == 5);
  CHECK(fixture.server.sum(&LoopCounters::unproven_script_calls) == 2);
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: a call that breaks a condition takes the lock") {
  const std::string text = "return redis.call(ARGV[1],KEYS[1],ARGV[2])", named = loaded(text);
  const std::string begin = "multi\r\n" + named + "a incrby 1\r\n";
  REQUIRE(sequencer().try_lock_scripts(other));
  CHECK(fixture.send(1, named + "a INCRBY 1\r\n" + eval(text) + " incrby 1") == "1: :1 :2");
  CHECK(fixture.send(1, begin + "exec") == "1: +OK +QUEUED *1 :3");
  CHECK(fixture.send(1, named + "a").starts_with("1: -ERR Command arguments"));
  CHECK(fixture.send(2, named + "a rename b").empty());
  CHECK(fixture.send(3, begin + named + "a mget b\r\nexec") == "3: +OK +QUEUED +QUEUED");
  CHECK(fixture.send(4, "evalsha " + script_sha(text) + " 2 a incrby mget b").empty());
  sequencer().unlock_scripts(fixture.mailbox);
  CHECK(fixture.settle() == "2: +OK, 3: *2 :1 *2 1 3, 4: *2 1 3");
  CHECK(fixture.server.sum(&LoopCounters::proven_script_calls) == 5);
  CHECK(fixture.server.sum(&LoopCounters::unproven_script_calls) == 3);
  for (const char* const keys : {"", " -1 a", " 2 a", " x a get"})
    CHECK(fixture.send(1, "evalsha " + script_sha(text) + keys).starts_with("1: -ERR"));
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: a condition is kept in a busy shard's queue") {
  const std::string named = loaded("return redis.call(ARGV[1],KEYS[1],ARGV[2])");
  Intruder intruder(fixture.shard_of("a"));
  CHECK(fixture.send(1, named + "a incrby 1").empty());
  CHECK(fixture.send(2, named + "a incrby 2").empty());
  CHECK(fixture.send(3, named + "a rename b").empty());
  CHECK(fixture.send(4, named + "c incrby 1") == "4: :1");
  intruder.unlock();
  CHECK(fixture.settle() == "1: :1, 2: :3, 3: +OK");
  CHECK(fixture.send(1, "get b") == "1: 3");
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: one that calls TIME waits for an unproven one") {
  const std::string timed = loaded("redis.call('time') return redis.call('incr',KEYS[1])");
  Intruder before(fixture.shard_of("b")), intruder(fixture.shard_of("d"));
  CHECK(fixture.send_beside_script(2, timed + "b").empty());  // it queues before the other begins
  CHECK(fixture.send_beside_script(1, eval("redis.call('get','d') return redis.call('incr','b')"))
            .empty());
  before.unlock();
  CHECK(fixture.send_beside_script(3, proven + "c") == "3: :1");
  CHECK(fixture.send_beside_script(4, timed + "c").empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: :1, 2: :2, 4: :2");
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: one may be removed while it waits") {
  Intruder intruder(fixture.shard_of("a"));
  CHECK(fixture.send(1, "multi\r\n" + proven + "a\r\n" + eval(kIncr) + "\r\nexec") ==
        "1: +OK +QUEUED +QUEUED");
  script_store().flush();
  intruder.unlock();
  const std::string replies = fixture.settle();
  CHECK(replies.starts_with("1: *2 -NOSCRIPT"));
  CHECK(replies.ends_with(" :1"));
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: those of a hot key form no convoy") {
  Intruder intruder(fixture.shard_of("a"));
  for (uint64_t client = 1; client <= 5; client++)
    CHECK(fixture.send(client, proven + "a").empty());
  CHECK(fixture.send(6, proven + "b") == "6: :1");
  intruder.unlock();
  CHECK(fixture.settle() == "1: :1, 2: :2, 3: :3, 4: :4, 5: :5");
  CHECK(fixture.server.sum(&LoopCounters::transactions_queued) == 2);
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: they pass one slow script, and wait for two") {
  CHECK(fixture.send_beside_script(1, endless + "a").empty());
  CHECK(fixture.send_beside_script(2, proven + "c") == "2: :1");
  CHECK(fixture.send_beside_script(3, endless + "d").empty());
  CHECK(fixture.send_beside_script(2, proven + "c").empty());
  CHECK(fixture.send_beside_script(4, unproven + "b") == "4: :1");
  const std::string killed = "-ERR Script killed by user";
  const std::string replies = fixture.send(4, "script kill");
  CHECK(replies.starts_with("1: " + killed));
  CHECK(replies.find("2: :2, 3: " + killed) != std::string::npos);
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: an unproven one waits for their shards") {
  CHECK(fixture.send_beside_script(1, endless + "b").empty());
  CHECK(fixture.send_beside_script(2, eval("redis.call('incr','a') return redis.call('incr','b')"))
            .empty());
  CHECK(fixture.send_beside_script(3, "evalsha " + script_sha(kIncr) + " 2 b a").empty());
  CHECK(fixture.send(4, "script kill").ends_with("2: :1, 3: :2, 4: +OK"));
}

TEST_CASE_FIXTURE(ProvenScripts, "proven scripts: they serve a chain of blocked clients") {
  CHECK(fixture.send(2, "blmove b c left left 0").empty());
  CHECK(fixture.send(3, "blmove c d left left 0").empty());
  CHECK(fixture.send(1, loaded("return redis.call('lpush',KEYS[1],'x')") + "b") ==
        "1: :1, 2: x, 3: x");
}

}  // namespace
}  // namespace cobnut::testing
