// How far a scan with a filter goes, and KEYS in slices.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <string>

#include "command_api/scan_pace.h"
#include "commands/testing/test_clients.h"
#include "executor/locks/shard_guard.h"

namespace cobnut::testing {
namespace {

constexpr int64_t kEndlessUs = INT64_MAX;

TEST_CASE("scan pace: only a filter that has found too little takes further steps") {
  ScanPace::begin_turn(kEndlessUs);
  CHECK(!ScanPace({.pattern = {"*"}}).goes_on(0));
  CHECK(ScanPace({.type = "hash"}).goes_on(0));
  ScanPace pace({.pattern = {"a*"}, .count = 1000});
  CHECK(pace.step() == 1000);
  CHECK(pace.goes_on(999));
  CHECK(pace.step() < 1000);
  CHECK(!pace.goes_on(1000));
  ScanPace::begin_turn(0);
}

TEST_CASE("scan pace: the calls of a turn share its time") {
  ScanPace::begin_turn();
  for (ScanPace first({.pattern = {"a*"}}); first.goes_on(0);) continue;
  CHECK(!ScanPace({.pattern = {"a*"}}).goes_on(0));
}

TEST_CASE("scan: it stops at a busy shard, and waits for what further shards need") {
  struct IdleListener final : ChangeListener {
    void on_changes(const Effects&) override {}
    bool wants_records() const override { return false; }
  } listener;
  TestClients clients(false);
  clients.send(1, "mset a 1 b 1 c 1 d 1");  // Each shard gets one key, and the last gets a.
  const auto ends_at_once = [&] {
    return clients.send(1, "scan 0 match a count 1") == "1: *2 0 *1 a";
  };
  Intruder intruder(clients.shard_of("a"));
  CHECK(!ends_at_once());
  CHECK(clients.client(1).state() == Session::State::kIdle);
  intruder.unlock();

  ChangeListeners& listeners = clients.server.change_listeners;
  REQUIRE(try_lock_shards(clients.server, clients.server.shards.all()));
  listeners.add(listener);
  clients.shard_of("a").log_needs.disk = 77;
  unlock_shards(clients.server, clients.server.shards.all());
  // A call that loses its core has no time left.
  for (int tries = 0; !ends_at_once(); tries++) REQUIRE(tries < 10'000);
  CHECK(clients.server.shards[0]->log_needs.disk == 77);
}

// The keys are in one hash slot, so that one shard needs many slices. They are so many that no
// machine walks over them in one.
struct SlicedKeys {
  static constexpr int kKeys = 100'000, kWanted = 1000;
  static std::string wanted(int i) { return "{a}wanted:" + std::to_string(i); }

  SlicedKeys() {
    clients.send(2, "eval \"for i = 1, " + std::to_string(kKeys) +
                        " do redis.call('set', '{a}' .. i, 1) end\" 0");
    clients.send(2, for_wanted("incr", ""));
    for (int i = 0; i < kWanted; i++) expected.insert(wanted(i));
  }
  static std::string for_wanted(const std::string& command, const std::string& tail) {
    std::string lines;
    for (int i = 0; i < kWanted; i++) lines.append(command).append(" " + wanted(i) + tail + "\n");
    return lines;
  }
  bool listens() { return clients.shard_of("a").keyspace.has_listeners(); }
  void begin() {
    clients.receive(clients.client(1), "keys *wanted*\r\n");
    while (!listens()) clients.executor.run_turn(monotonic_clock_ms());
  }
  // Runs these lines of another client, and then the rest of KEYS.
  void check_after(const std::string& lines) {
    std::string replies = clients.send(2, lines);
    std::ranges::replace(replies, ',', ' ');
    CHECK(replies.starts_with("1: *" + std::to_string(expected.size()) + " "));
    std::multiset<std::string> listed;
    std::istringstream words(replies);
    for (std::string word; words >> word;) {
      if (word.starts_with("{a}")) listed.insert(word);
    }
    CHECK((listed == expected));
    CHECK(!listens());
  }

  TestClients clients{false, 64};
  std::multiset<std::string> expected;
};

TEST_CASE_FIXTURE(SlicedKeys, "keys: others are served meanwhile, and their changes do not show") {
  begin();
  clients.receive(clients.client(2), "get {a}1\r\nset {a}1 2\r\n");
  clients.executor.run_turn(monotonic_clock_ms());
  CHECK(clients.client(2).state() == Session::State::kIdle);
  CHECK(clients.client(1).state() == Session::State::kDeferred);
  check_after(for_wanted("del", "") + for_wanted("incr", ""));
  begin();
  check_after("swapdb 0 1");
  clients.send(2, "swapdb 0 1");
  begin();
  // These are more names than a shard may keep.
  check_after(for_wanted("incr", std::string(200, 'x')) + for_wanted("del", ""));
}

TEST_CASE_FIXTURE(SlicedKeys, "keys: it outlasts a killed client, a new role and a flush") {
  clients.receive(clients.client(3), "keys none\r\n");
  while (!listens()) clients.executor.run_turn(monotonic_clock_ms());
  clients.client(3).info().kill();
  clients.settle();
  CHECK(!listens());
  clients.send(2, "set {a}wanted:expired 1 px 1");
  let_clock_advance(2);
  begin();
  clients.server.replication.role_epoch.fetch_add(1);
  check_after("set {a}wanted:expired 1\nflushall");
}

}  // namespace
}  // namespace cobnut::testing
