// Ages over hours and days in which a cache has room.
#include "keyspace/eviction/age_clock.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>

#include "keyspace/eviction/evictor.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut {
namespace {

constexpr int64_t kMinuteOfRoomMs = 60'000, kHourOfRoomMs = 60 * kMinuteOfRoomMs;

// One shard, whose keys are the server's domain or the map 1.
struct CacheWithRoom : testing::MapFixture {
  static constexpr int kIdle = 1600, kInUse = 400;

  CacheWithRoom(EvictionOrder its_order, MapNumber its_domain, FrequencyRule rule = {})
      : order(its_order), domain(its_domain) {
    keyspace.evictor().set({order, false, true, rule});
    if (domain != kNoMap) define({{.name = "*", .names_eviction = true, .order = order}});
    run_background();
  }
  void use(const std::string& prefix, int keys) {
    if (order == EvictionOrder::kLrm) return fill(prefix, keys);
    for (int i = 0; i < keys; i++) get(prefix + std::to_string(i));
  }
  void let_keys_come_and_go(int keys) {
    for (int i = 0; i < keys; i++) {
      pass(1);
      set("short");
      remove("short");
    }
  }
  // Sets the bar at the coldest sixteenth, as the executor's Sweeper does.
  void survey(Sweep& sweep) {
    const uint64_t keys = keyspace.stats().keys.get();
    RankSample sample{.bar = sweep.bar(), .size_max = 256, .work_max = 100'000};
    keyspace.evictor().add_ranks({domain}, sample);
    std::ranges::sort(sample.ranks, std::greater());
    sweep.begin_epoch(
        {.bar = sample.ranks[sample.ranks.size() / 16], .keys = keys, .victims = keys / 32});
  }
  void evict(uint64_t keys) {
    Sweep& sweep = keyspace.evictor().sweeps().of({domain});
    for (const uint64_t left = keyspace.stats().keys.get() - keys;
         keyspace.stats().keys.get() > left;) {
      if (sweep.claim_survey()) survey(sweep);
      if (keyspace.evictor().evict_at_bar(domain, {}) == EvictResult::kNone) sweep.ask_for_survey();
    }
  }
  int lost(const std::string& prefix, int keys) {
    int gone = 0;
    for (int i = 0; i < keys; i++) gone += !has(prefix + std::to_string(i));
    return gone;
  }
  void check_that_idle_keys_go() {
    evict(kIdle / 2);
    CHECK(lost("used", kInUse) <= kInUse / 100);
  }

  const EvictionOrder order;
  const MapNumber domain;
};

void for_caches_with_room(const std::function<void(CacheWithRoom&)>& test) {
  for (const EvictionOrder order :
       {EvictionOrder::kLru, EvictionOrder::kLfu, EvictionOrder::kLrm}) {
    for (const MapNumber domain : {kNoMap, MapNumber{1}}) {
      CAPTURE(static_cast<int>(order));
      CAPTURE(static_cast<int>(domain));
      CacheWithRoom cache(order, domain);
      test(cache);
    }
  }
}

}  // namespace

TEST_CASE("age clock: it counts the ticks since a second, also in the past that it makes up") {
  AgeClock clock;
  CHECK(clock.ticks_since(-1000) == 0);
  clock.start(1000);
  CHECK(clock.ticks_since(1000) == 0);
  CHECK(clock.ticks_since(999) == 1);
  CHECK(clock.ticks_since(1000 - 7) == 3);
  clock.tick(2000);
  clock.tick(2010);
  CHECK(clock.ticks_since(2000) == 1);
  CHECK(clock.ticks_since(2000, 5) == 5);
  CHECK(clock.ticks_since(1000 - 7) == 5);
  CHECK(clock.is_generation_long(1, 2020));
  CHECK(!clock.is_generation_long(1, 2100));
  for (int i = 0; i < 100; i++) clock.tick(3000);
  CHECK(clock.ticks_since(2999) == AgeClock::kTicksKnown);
}

TEST_CASE("age clock: new keys make it tick only while no key is evicted") {
  AgeClock clock;
  CHECK(!clock.add_new_keys(999, 8000, 1));
  clock.note_victims();
  CHECK(!clock.add_new_keys(999, 0, 1));
  CHECK(clock.add_new_keys(1, 0, 1));
  CHECK(!clock.add_new_keys(1000, 0, AgeClock::kGenerationMsLeast));
  CHECK(clock.add_new_keys(1, 0, 1 + AgeClock::kGenerationMsLeast));
  CHECK(clock.now() == 2);
  CHECK(clock.reviews() == 2);
}

TEST_CASE("room: keys that were read stay after a fill that has taken no time") {
  CacheWithRoom cache(EvictionOrder::kLru, kNoMap);
  cache.fill("idle", CacheWithRoom::kIdle);
  cache.fill("used", CacheWithRoom::kInUse);
  cache.use("used", CacheWithRoom::kInUse);
  cache.check_that_idle_keys_go();
}

TEST_CASE("room: the oldest keys go after a fill within one second") {
  for_caches_with_room([](CacheWithRoom& cache) {
    cache.fill("idle", CacheWithRoom::kIdle);
    cache.pass(AgeClock::kGenerationMsLeast);
    cache.let_keys_come_and_go(40);  // the shard reports its new keys in batches
    cache.fill("used", CacheWithRoom::kInUse);
    cache.check_that_idle_keys_go();
  });
}

TEST_CASE("room: keys that were popular yesterday go before those that were used once today") {
  for_caches_with_room([](CacheWithRoom& cache) {
    cache.fill("used", CacheWithRoom::kInUse);
    cache.fill("idle", CacheWithRoom::kIdle);
    for (int i = 0; i < 5; i++) cache.use("idle", CacheWithRoom::kIdle);
    cache.pass(24 * kHourOfRoomMs);
    cache.use("used", CacheWithRoom::kInUse);
    cache.pass(10'000);
    cache.check_that_idle_keys_go();
  });
}

TEST_CASE("room: no number of ticks makes an idle key young") {
  for (const uint32_t ticks : {20u, 28u, 32u, 35u, 96u, 128u}) {
    CAPTURE(ticks);
    for_caches_with_room([ticks](CacheWithRoom& cache) {
      const auto tick = [&cache](uint32_t count) {
        const ShardSweeps& sweeps = cache.keyspace.evictor().sweeps();
        const uint32_t end = sweeps.tick_of(cache.domain) + count;
        while (sweeps.tick_of(cache.domain) != end) {
          cache.pass(kMinuteOfRoomMs);
          cache.let_keys_come_and_go(50);
        }
      };
      cache.fill("idle", CacheWithRoom::kIdle);
      tick(ticks);
      cache.fill("used", CacheWithRoom::kInUse);
      cache.let_keys_come_and_go(CacheWithRoom::kIdle / 2);
      cache.check_that_idle_keys_go();
    });
  }
}

TEST_CASE("room: among the oldest keys, those that have idled longest go first") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kLfu}) {
    CacheWithRoom cache(order, kNoMap);
    cache.fill("used", CacheWithRoom::kInUse);
    cache.fill("idle", CacheWithRoom::kIdle);
    cache.pass(7 * 24 * kHourOfRoomMs);
    cache.use("used", CacheWithRoom::kInUse);
    cache.pass(kHourOfRoomMs);
    cache.let_keys_come_and_go(10 * CacheWithRoom::kIdle);
    cache.check_that_idle_keys_go();
  }
}

TEST_CASE("room: without decay, LFU keeps popular keys over a quiet day") {
  CacheWithRoom cache(EvictionOrder::kLfu, kNoMap, {.decay_minutes = 0});
  cache.fill("used", CacheWithRoom::kInUse);
  for (int i = 0; i < 5; i++) cache.use("used", CacheWithRoom::kInUse);
  cache.pass(24 * kHourOfRoomMs);
  cache.fill("idle", CacheWithRoom::kIdle);
  cache.check_that_idle_keys_go();
}

TEST_CASE("room: keys that bring their past do not make the clock tick") {
  CacheWithRoom cache(EvictionOrder::kLfu, kNoMap);
  for (int i = 0; i < CacheWithRoom::kIdle; i++) {
    const std::string name = std::to_string(i);
    cache.set(name);
    cache.keyspace.set_access_history(cache.keyspace.peek(0, Key(name)), {.frequency = 9});
  }
  CHECK(cache.keyspace.evictor().sweeps().tick_of(kNoMap) == 0);
}

}  // namespace cobnut
