#include "executor/background/background_work.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "executor/held_shards.h"
#include "executor/testing.h"
#include "keyspace/sliced_walk.h"

namespace cobnut::testing {
namespace {

constexpr int kKeys = 5000;

void put_keys(Server& server, const std::string& prefix, int count) {
  const HeldShards held(server, server.shards.all(), nullptr);
  REQUIRE(held.entered());
  for (int i = 0; i < count; i++) {
    const std::string name = prefix + std::to_string(i);
    const Key key(name);
    Keyspace& home = server.shards.of(key.position).keyspace;
    REQUIRE(home.put(0, key, home.edit(0, key), string_value("v"), kNoExpiry, Event::kSet) ==
            Written::kOk);
  }
}

TEST_CASE("background work: one task builds an index of all shards, while keys come") {
  Harness h;
  h.server.tracking.prepare();
  put_keys(h.server, "old:", kKeys);
  BackgroundWork work(h.server, 0, h.port);
  std::map<const Shard*, SlicedWalk> walks;
  std::multiset<std::string> index;
  work.add([&](const ShardSlice& slice) {
    CHECK(slice.shard.lock.held_by_this_thread());
    SlicedWalk& walk =
        walks.try_emplace(&slice.shard, slice.shard.keyspace, SlicedWalk::Expired::kSkipped)
            .first->second;
    return overdue_if(walk.step([&](Found found) {
      if (found->key().starts_with("old:")) index.emplace(found->key());
    }));
  });
  int ticks = 0;
  while (work.on_timer(monotonic_clock_ms()) != NextSlice::kIdle) {
    if (ticks < 3) put_keys(h.server, "new" + std::to_string(ticks) + ":", kKeys);
    ticks++;
  }
  CHECK(ticks > 1);
  CHECK(index.size() == kKeys);
  CHECK(std::set(index.begin(), index.end()).size() == kKeys);
}

TEST_CASE("background work: a busy shard is passed over, and gets its turn soon") {
  Harness h;
  h.server.tracking.prepare();
  BackgroundWork work(h.server, 0, h.port);
  std::set<uint32_t> served;
  work.add([&](const ShardSlice& slice) {
    served.insert(slice.shard.lock.id());
    return NextSlice::kIdle;
  });
  Intruder intruder(*h.server.shards[1]);
  CHECK(work.on_timer(monotonic_clock_ms()) <= NextSlice::kSoon);
  CHECK(served == std::set<uint32_t>{0, 2, 3});
  intruder.leave();
  work.on_timer(monotonic_clock_ms());
  CHECK(served.contains(1));
}

// Many shards, of which each has had its first slice.
struct Rested : Harness {
  static constexpr size_t kShards = 256;
  Rested() : Harness(kShards) {
    server.tracking.prepare();
    work.add([this](const ShardSlice& slice) {
      served.insert(slice.shard.lock.id());
      return NextSlice::kIdle;
    });
    tick(0);
    REQUIRE(served.size() == kShards);
  }
  // A slow machine needs several calls for one tick.
  void tick(int64_t after_ms) {
    served.clear();
    now_ms += after_ms;
    while (work.on_timer(now_ms) == NextSlice::kOverdue) continue;
  }

  BackgroundWork work{server, 0, port};
  int64_t now_ms = monotonic_clock_ms();
  std::set<uint32_t> served;
};

TEST_CASE("background work: idle shards get a slice in turn, and a changed one at once") {
  Rested h;
  std::set<uint32_t> in_turn;
  for (int i = 0; i < 10; i++) {
    h.tick(100);
    CHECK(h.served.size() <= Rested::kShards / 8);
    in_turn.merge(h.served);
  }
  CHECK(in_turn.size() == Rested::kShards);
  for (int i = 0; i < 10; i++) {
    const std::string prefix = std::to_string(i) + ":";
    put_keys(h.server, prefix, 1);
    h.tick(1);
    CHECK(h.served.contains(h.shard_of(prefix + "0").lock.id()));
  }
}

TEST_CASE("background work: a shard gets a slice in each tick from the time of its first expiry") {
  constexpr int64_t kHourMs = 3'600'000;
  Rested h;
  const Key key(Bytes("key"));
  Shard* const shards[] = {&h.shard_of(key.bytes)};
  {
    const HeldShards held(h.server, shards, nullptr);
    Keyspace& home = shards[0]->keyspace;
    REQUIRE(home.put(0, key, {}, string_value("v"), home.now_ms() + kHourMs, Event::kSet) ==
            Written::kOk);
  }
  h.tick(1);
  CHECK(h.work.on_timer(h.now_ms) <= NextSlice::kSoon);
  h.tick(2 * kHourMs);
  for (int i = 0; i < 10; i++) {  // the shard itself goes by the real clock, so the key stays
    h.tick(1);
    CHECK(h.served.contains(shards[0]->lock.id()));
  }
}

}  // namespace
}  // namespace cobnut::testing
