// Which writes maxmemory admits, lets wait and refuses, whatever other threads hold.
#include "executor/eviction/eviction.h"

#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/errors.h"
#include "executor/background/background_work.h"
#include "executor/eviction/background_eviction.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/map_eviction_round.h"
#include "executor/locks/shard_guard.h"
#include "executor/testing/test_executor.h"
#include "keyspace/eviction/duel.h"

namespace cobnut {

using namespace testing;

namespace {

constexpr size_t kValueBytes = 1000;
const std::string kRefused = "-" + std::string(err::kOutOfMemory) + "\r\n";

// A cache that is full of keys of one shard, or of all if it has more than four.
struct Full : Harness {
  explicit Full(size_t shards = 4) : Harness(shards) {
    session->info().loop = &mailbox;
    session->info().home = &executor.home();
    for (int i = 0; keys < 4000; i++) {
      const std::string name = "key:" + std::to_string(i);
      if (shards == 4 && &shard_of(name) != &shard_of("a")) continue;
      put(name, kValueBytes);
      keys++;
    }
    for (Shard* shard : server.shards) shard->publish_all_memory();
    limit(server.budget.used());
  }
  ~Full() override { executor.home().forget(*session); }

  void limit(size_t maxmemory, int64_t tenacity = 10) {
    REQUIRE(server.options
                .update([&](Options& options) -> Status {
                  options.maxmemory = maxmemory;
                  options.maxmemory_policy = "allkeys-lru";
                  options.maxmemory_eviction_tenacity = tenacity;
                  return Ok{};
                })
                .ok());
    run(*session, "");  // the loop takes note
    server.maps.follow(server.options.current());
    server.budget.mark();
  }
  void limit_only_map(uint64_t max_keys) {
    REQUIRE(server.options
                .update([&](Options& options) -> Status {
                  options.maps = {{.name = "m:*",
                                   .max_size = {.amount = max_keys},
                                   .eviction = MapEviction::kLru}};
                  return Ok{};
                })
                .ok());
    limit(0);
  }
  std::string put(const std::string& name, size_t bytes) {
    const auto arg = [](const std::string& text) {
      return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    };
    const std::string sent = "*3\r\n" + arg("put") + arg(name) + arg(std::string(bytes, 'v'));
    run(*session, sent.substr(0, 35));  // a long value never comes at once
    return run(*session, sent.substr(35));
  }
  // The keys turn over twice, so that they have many ages.
  void flood(const std::string& prefix) {
    for (int i = 0; i < 2 * keys; i++) put(prefix + std::to_string(i), kValueBytes);
  }
  size_t keys_in_first(size_t shards) const {
    size_t found = 0;
    for (size_t i = 0; i < shards; i++) found += server.shards[i]->keyspace.size(0);
    return found;
  }
  // For a round, all other shards are busy.
  WithShardLock only_first(size_t shards) {
    return [this, shards](Shard& shard, const std::function<void(Shard&)>& work) {
      const size_t index = shard.lock.id();
      return index < shards && try_with_shard(server, index, [&] { work(shard); });
    };
  }
  size_t used() const { return server.budget.used(); }
  size_t maxmemory() const { return server.options.current().maxmemory; }
  void evict() {
    while (evict_in_background(server, mailbox, 1000)) {
    }
  }

  std::unique_ptr<Session> session = make_session();
  int keys = 0;
};

}  // namespace

TEST_CASE("a round evicts nothing for a limit that CONFIG SET has lifted") {
  Full full;
  const size_t keys = full.keys_in_first(4), roomy = 2 * full.maxmemory();
  full.limit(full.maxmemory() / 2);
  EvictionRound earlier(full.server, 60'000'000);
  size_t lifted = 0;
  SUBCASE("to none") {}
  SUBCASE("to a higher one") { lifted = roomy; }
  REQUIRE(full.server.options
              .update([&](Options& options) -> Status {
                options.maxmemory = lifted;
                return Ok{};
              })
              .ok());
  earlier.run(nullptr, full.only_first(4));
  EvictionRound(full.server, 60'000'000).run(nullptr, full.only_first(4));
  CHECK(full.keys_in_first(4) == keys);
}

TEST_CASE("keys are evicted from a shard that the loop never finds free") {
  Full full;
  full.server.tracking.prepare();
  Shard& shard = full.shard_of("a");
  BackgroundWork work(full.server, 0, full.mailbox);
  Intruder intruder(shard);
  full.limit(full.maxmemory() / 2);
  while (!shard.lock.has_queued_work()) work.on_timer(monotonic_clock_ms());
  intruder.unlock();
  CHECK(shard.keyspace.stats().evicted.get() > 0);
}

TEST_CASE("listeners hear of each eviction, also if MULTI queues a write beside a batch") {
  struct Evictions final : ChangeListener {
    bool wants_records() const override { return false; }
    void on_changes(const Effects& effects) override {
      for (const Effects::Change& change : effects.changes())
        count += change.event == Event::kEvicted ? 1 : 0;
    }
    uint64_t count = 0;
  } heard;
  Full full;
  full.server.change_listeners.add(heard);
  full.limit(full.maxmemory() - 10 * kValueBytes, 100);
  const auto other = make_session();
  full.receive(*other, "get a\r\n");  // the batch locks the only shard with keys
  CHECK(full.run(*full.session, "multi\r\nput a 1\r\nexec\r\n").ends_with("*1\r\n+OK\r\n"));
  CHECK(heard.count > 0);
  CHECK(heard.count == full.shard_of("a").keyspace.stats().evicted.get());
  full.server.change_listeners.remove(heard);
}

TEST_CASE("a write is admitted while another thread holds the keys that may go, and then waits") {
  Full full;
  REQUIRE(&full.shard_of("a") != &full.shard_of("b"));
  Intruder intruder(full.shard_of("a"));
  const size_t step = full.maxmemory() / 200;
  size_t bytes = 0;
  while (full.used() <= full.maxmemory() + full.maxmemory() / 100) {
    REQUIRE(bytes < 4 * full.maxmemory() / 100);
    CHECK(full.put("b", bytes += step) == "+OK\r\n");
  }
  CHECK(full.put("b", bytes += step) == "+OK\r\n");  // it finds that the data have grown too much
  CHECK(full.put("b", bytes += step) == "");
  CHECK(full.session->state() == Session::State::kPostponed);
  auto other = make_session();
  CHECK(full.run(*other, "get c\r\ndrop c\r\n") == "$-1\r\n+OK\r\n");  // these need no memory
  Intruder second(full.shard_of("b"));
  CHECK(
      evict_in_background(full.server, full.mailbox, 1000));  // more is due, but nothing can go now
  CHECK(full.run(*other, "") == "");
  second.unlock();
  intruder.unlock();
  full.evict();
  CHECK(full.used() <= full.maxmemory());
  CHECK(full.run(*other, "") == "+OK\r\n");
  CHECK(full.session->state() == Session::State::kIdle);
  full.executor.home().forget(*other);
}

TEST_CASE("a write is refused if all keys stay, and those that wait for room then are too") {
  Full full;
  for (Shard* shard : full.server.shards) {
    std::vector<std::string> names;
    shard->keyspace.reader(0).for_each([&](Bytes key, const Entry&) { names.emplace_back(key); });
    for (const std::string& name : names)
      shard->keyspace.set_sticky(0, Key(name), shard->keyspace.peek(0, Key(name)), true);
  }
  full.server.pauses.begin(PauseReason::kEvictionBehind);
  CHECK(full.put("b", 10) == "");
  full.limit(full.used() - 10);
  full.evict();
  CHECK(full.run(*full.session, "") == kRefused);
  for (int i = 0; i < 10; i++) CHECK(full.put("b", 10) == kRefused);
  Intruder intruder(full.shard_of("a"));  // it is known that these stay
  for (int i = 0; i < 10; i++) CHECK(full.put("b", 10) == kRefused);
  intruder.unlock();
  Shard& shard = full.shard_of("a");
  std::string name;
  REQUIRE(shard.keyspace.reader(0).random_key(7, &name));
  shard.keyspace.set_sticky(0, Key(name), shard.keyspace.peek(0, Key(name)), false);
  CHECK(full.put("b", 10) == "+OK\r\n");
  full.evict();
  CHECK(!shard.keyspace.peek(0, Key(name)));
}

TEST_CASE("the memory of probation is freed before a write is refused") {
  Full full(64);
  Duel& duel = *full.server.maps.table()->policies()[kNoMap].duel;
  duel.fit_sample();
  std::mt19937_64 random(1);
  for (uint64_t i = 0; i < 64'000; i++) {  // Popular keys are read during a scan.
    const uint64_t number = i % 4 == 0 ? random() % 2000 : 4000 + i;
    duel.note(KeyEvent::kRead, key_position(std::to_string(number)));
  }
  REQUIRE(duel.favours_probation());
  const auto has_probation = [](const Shard* shard) {
    return shard->keyspace.evictor().may_have_probation();
  };
  full.limit(full.used() / 2);
  full.evict();
  REQUIRE(std::ranges::any_of(full.server.shards, has_probation));
  full.limit(1000);
  full.evict();
  CHECK(full.put("b", 10) == kRefused);
  CHECK(std::ranges::none_of(full.server.shards, has_probation));
}

TEST_CASE("a value that is larger than maxmemory is refused, and evicts nothing") {
  Full full;
  full.limit(2 * full.used());
  CHECK(full.put("b", full.maxmemory() + 1) == kRefused);
  CHECK(full.run(*full.session, "count\r\n") == ":" + std::to_string(full.keys) + "\r\n");
}

TEST_CASE("after maxmemory was lowered clients go on writing while eviction catches up") {
  Full full;
  full.limit(full.used() / 2, 0);  // one command evicts a few keys only
  for (int i = 0; i < 20; i++) CHECK(full.put("b" + std::to_string(i), kValueBytes) == "+OK\r\n");
  CHECK(full.used() > full.maxmemory());
  full.evict();
  CHECK(full.used() <= full.maxmemory());
  CHECK(full.used() > full.maxmemory() * 9 / 10);
}

TEST_CASE("of many shards none is emptied for a lower maxmemory") {
  Full full(64);
  full.limit(full.used() * 3 / 4);
  while (evict_in_background(full.server, full.mailbox, 60'000'000)) {
  }
  CHECK(full.used() <= full.maxmemory());
  for (const Shard* shard : full.server.shards)
    CHECK(shard->keyspace.size(0) >= 16);  // Each had 62.
}

TEST_CASE("a lowered maxmemory waits for busy shards, and does not empty the free ones") {
  for (const size_t free_shards : {1, 8, 40}) {
    Full full(64);
    full.flood("new:");
    const size_t before = full.keys_in_first(free_shards);
    full.limit(full.used() / 8);
    for (int round = 0; round < 100; round++)
      EvictionRound(full.server, 60'000'000).run(nullptr, full.only_first(free_shards));
    CHECK(full.keys_in_first(free_shards) > before / 4);
    full.evict();
    CHECK(full.used() <= full.maxmemory());
  }
}

TEST_CASE("a lowered max-size waits for busy shards too") {
  constexpr size_t kFreeShards = 8;
  Full full(64);
  full.limit_only_map(4000);
  const size_t outside_map = full.keys_in_first(kFreeShards);
  full.flood("m:");
  const size_t before = full.keys_in_first(kFreeShards) - outside_map;
  full.limit_only_map(1000);
  const MapTablePointer table = full.server.maps.table();
  const MapNumber map = table->find("m:*");
  for (int round = 0; round < 100; round++) {
    MapEvictionRound(full.server, *table, map, {}, 60'000'000)
        .run(nullptr, full.only_first(kFreeShards));
  }
  CHECK(full.keys_in_first(kFreeShards) - outside_map > before / 4);
  MapEvictionRound(full.server, *table, map, {}, 60'000'000).run(nullptr, full.only_first(64));
  CHECK(has_room(*table, map, {}));
}

TEST_CASE("while all of many shards are held, only the first loop keeps trying to evict") {
  Full full(64);
  TestMailbox other_loop;
  full.limit(full.used() * 3 / 4);
  REQUIRE(try_lock_shards(full.server, full.server.shards.all()));
  CHECK(evict_in_background(full.server, full.mailbox, 1000));
  CHECK_FALSE(evict_in_background(full.server, other_loop, 1000));
  unlock_shards(full.server, full.server.shards.all(), &full.mailbox);
  while (evict_in_background(full.server, other_loop, 1000)) {
  }
  CHECK(full.used() <= full.maxmemory());
}

TEST_CASE("during CLIENT PAUSE only the first loop keeps trying to evict, and asks one shard") {
  Full full(64);
  TestMailbox other_loop;
  full.limit(full.used() * 3 / 4);
  full.server.client_pause.begin(ClientPause::Kind::kWrites, INT64_MAX, 0);
  for (Shard* shard : full.server.shards) shard->keyspace.pause_expiry(INT64_MAX);
  const size_t used = full.used();
  CHECK(evict_in_background(full.server, full.mailbox, 1000));
  CHECK_FALSE(evict_in_background(full.server, other_loop, 1000));

  size_t visits = 0;
  EvictionRound round(full.server, 1000);
  round.run(nullptr, [&](Shard& shard, const auto& work) {
    visits++;
    work(shard);
    return true;
  });
  CHECK(visits == 1);
  CHECK(full.used() == used);

  full.server.client_pause.end();
  for (Shard* shard : full.server.shards) shard->keyspace.pause_expiry(0);
  while (evict_in_background(full.server, other_loop, 1000)) {
  }
  CHECK(full.used() <= full.maxmemory());
}

// Keys of one second are equally old. So the fullest shard gives its keys at the bar, about 80 of
// the 250 victims, and not all of them.
TEST_CASE("the fullest shard gives only its share, also if keys take little memory") {
  Full full(256);
  full.limit(full.used() - kValueBytes);
  full.evict();
  full.limit(full.used() + (200 << 20));
  for (int i = 0; i < 1000; i++) full.put("{b}" + std::to_string(i), kValueBytes);
  full.server.budget.publish(100 << 20);  // as an index does
  for (int i = 0; i < 50; i++) {
    full.limit(full.used() - 5 * kValueBytes);
    full.evict();
  }
  CHECK(full.shard_of("b").keyspace.size(0) > 830);
}

TEST_CASE("a shard with slack seldom publishes, and never more than it uses") {
  Full full;
  full.limit(0);
  full.server.budget.share_slack(0, full.server.shards.size());
  const auto slack = static_cast<size_t>(full.server.budget.slack());
  int publications = 0;
  for (int i = 0; i < 400; i++) {
    const size_t before = full.used();
    const std::string name = "{a}" + std::to_string(i % 200);
    i < 200 ? full.put(name, 200) : full.run(*full.session, "drop " + name + "\r\n");
    publications += full.used() != before;
    size_t used = 0;
    for (const Shard* shard : full.server.shards) used += shard->keyspace.used_bytes();
    REQUIRE(full.server.used_memory() == used);
    REQUIRE((full.used() <= used && used <= full.used() + slack));
  }
  CHECK((publications > 0 && publications < 20));
}

TEST_CASE("a map with fewer keys than shards keeps the key that is read again and again") {
  constexpr uint64_t kMapKeys = 8;
  Full full(256);
  full.limit_only_map(kMapKeys);
  for (int i = 0; i < 300; i++) {
    if (i == 50) full.put("m:hot", 10);
    if (i >= 50) REQUIRE(full.run(*full.session, "get m:hot\r\n") == "$10\r\nvvvvvvvvvv\r\n");
    REQUIRE(full.put("m:" + std::to_string(i), 10) == "+OK\r\n");
  }
  CHECK(full.run(*full.session, "count\r\n") ==
        ":" + std::to_string(static_cast<uint64_t>(full.keys) + kMapKeys) + "\r\n");
}

TEST_CASE("during CLIENT PAUSE a full map does not lock all of its shards") {
  constexpr int kMapKeys = 4000;
  Full full(64);
  full.limit_only_map(kMapKeys);
  for (int i = 0; i < kMapKeys; i++) full.put("m:" + std::to_string(i), 10);
  for (Shard* shard : full.server.shards) shard->keyspace.pause_expiry(INT64_MAX);
  const MapTablePointer table = full.server.maps.table();
  MapEvictionRound round(full.server, *table, table->find("m:*"), {.keys = 100}, 1000);
  size_t locks = 0;
  CHECK(round.run(nullptr, [&](Shard& shard, const auto& work) {
    locks++;
    work(shard);
    return true;
  }));
  CHECK_FALSE(round.done());
  CHECK(locks < 8);
}

TEST_CASE("a large map evicts up to three keys at once, also if its shards have few") {
  constexpr int kMapKeys = 8192;
  Full full(256);
  full.limit_only_map(kMapKeys);
  const MapTablePointer table = full.server.maps.table();
  std::set<int64_t> sizes;
  for (int i = 0; i < kMapKeys + 300; i++) {
    full.put("m:" + std::to_string(i), 10);
    if (i >= kMapKeys) sizes.insert(table->load(table->find("m:*")).keys.load());
  }
  CHECK(sizes == std::set<int64_t>{kMapKeys - 2, kMapKeys - 1, kMapKeys});
}

}  // namespace cobnut
