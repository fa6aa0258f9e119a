// DBSIZE, RANDOMKEY, KEYS, SCAN and SORT with many shards, of which they lock few.
#include <doctest/doctest.h>

#include <cstdlib>
#include <map>
#include <string>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {
namespace {

// The keys a, b, c and d are in four different shards.
struct ManyShards {
  std::string ask(const std::string& lines) { return fixture.send(1, lines); }
  // While a reader stays in the shard of d, no command gets all shards.
  std::string ask_beside_reader(const std::string& lines) {
    ShardLock& lock = fixture.shard_of("d").lock;
    REQUIRE(lock.try_lock_shared());
    LockCount::decrement();  // as if another thread were the reader
    std::string replies = ask(lines);
    LockCount::increment();
    lock.unlock_shared(fixture.mailbox);
    return replies;
  }
  TestClients fixture{false, 256};
};

TEST_CASE_FIXTURE(ManyShards, "shortcut: it needs few shards, and keeps the order of a pipeline") {
  const std::string all = "dbsize\nrandomkey\nkeys *\nscan 0";
  CHECK(ask_beside_reader(all) == "1: :0 $-1 *0 *2 0 *0");
  CHECK(ask_beside_reader("set a 1\n" + all + "\nrename a b\n" + all) ==
        "1: +OK :1 a *1 a *2 0 *1 a +OK :1 b *1 b *2 0 *1 b");
  CHECK(ask_beside_reader("select 1\n" + all) == "1: +OK :0 $-1 *0 *2 0 *0");
  CHECK(ask("swapdb 0 1\n" + all) == "1: +OK :1 b *1 b *2 0 *1 b");
  CHECK(ask("flushdb\n" + all) == "1: +OK :0 $-1 *0 *2 0 *0");
}

TEST_CASE_FIXTURE(ManyShards, "shortcut: a transaction takes all shards") {
  CHECK(ask_beside_reader("multi\nset a 1\ndbsize\nexec") == "1: +OK +QUEUED +QUEUED");
  CHECK(fixture.settle() == "1: *2 +OK :1");
}

TEST_CASE_FIXTURE(ManyShards, "shortcut: it does not show half of a script") {
  CHECK(ask("set a 1\ndbsize") == "1: +OK :1");
  Intruder intruder(fixture.shard_of("d"));
  CHECK(fixture.send_beside_script(1, "eval \"redis.call('del','a') redis.call('set','d',1)\" 0")
            .empty());
  CHECK(fixture.send_beside_script(2, "dbsize").empty());
  CHECK(fixture.send_beside_script(3, "randomkey").empty());
  CHECK(fixture.send_beside_script(4, "keys *").empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: $-1, 2: :1, 3: d, 4: *1 d");
}

TEST_CASE_FIXTURE(ManyShards, "shortcut: it shows no key that has expired") {
  CHECK(ask("set a 1 px 1\nset b 1") == "1: +OK +OK");
  let_clock_advance(2);
  CHECK(ask("keys *") == "1: *1 b");
  for (int i = 0; i < 20; i++) CHECK(ask("randomkey") == "1: b");
}

TEST_CASE_FIXTURE(ManyShards, "shortcut: after empty draws RANDOMKEY queues behind a script") {
  CHECK(ask("set a 1 px 1") == "1: +OK");
  let_clock_advance(2);
  Intruder intruder(fixture.shard_of("d"));
  CHECK(fixture.send_beside_script(1, "eval \"return redis.call('incr','d')\" 0").empty());
  CHECK(fixture.send_beside_script(2, "randomkey").empty());
  CHECK(fixture.client(2).state() == Session::State::kDeferred);
  intruder.unlock();
  CHECK(fixture.settle() == "1: :1, 2: d");
}

TEST_CASE_FIXTURE(ManyShards, "shortcut: SCAN waits for an empty shard that somebody holds") {
  Intruder intruder(fixture.shard_of("d"));
  CHECK(fixture.send(1, "scan 0").empty());
  intruder.unlock();
  CHECK(fixture.settle() == "1: *2 0 *0");
}

// The bounds are more than seven standard deviations away.
TEST_CASE_FIXTURE(ManyShards, "shortcut: RANDOMKEY is fair though one shard has half of the keys") {
  constexpr int kKeys = 20, kDrawsEach = 200;
  for (int i = 0; i < kKeys; i++) ask((i % 2 == 0 ? "incr {a}" : "incr ") + std::to_string(i));
  std::map<std::string, int> draws;
  for (int i = 0; i < kKeys * kDrawsEach; i++) draws[ask("randomkey")]++;
  CHECK(draws.size() == size_t{kKeys});
  for (const auto& drawn : draws) CHECK(std::abs(drawn.second - kDrawsEach) < kDrawsEach / 2);
}

TEST_CASE_FIXTURE(ManyShards, "SORT locks only the shards that the tags of its patterns name") {
  CHECK(ask("rpush a 1 2\nmset {b}1 9 {b}2 8 {c}1 x {c}2 y {1} z") == "1: :2 +OK");
  CHECK(ask_beside_reader("sort a by {b}* get {c}* get #") == "1: *4 y 2 x 1");
  CHECK(ask_beside_reader("sort a by {b}* get {*}").empty());
  CHECK(fixture.settle() == "1: *2 $-1 z");
}

}  // namespace
}  // namespace cobnut::testing
