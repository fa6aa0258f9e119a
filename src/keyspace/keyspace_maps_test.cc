// Keys that idle too long, and the walk that reassigns keys to their maps.
#include <doctest/doctest.h>

#include <string>

#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

constexpr int64_t kMaxIdleMs = 100'000;
constexpr int64_t kWheelLateMs = 100;  // the wheel may fire so much after a deadline

MapPolicy idling_map(EvictionOrder order = EvictionOrder::kLru) {
  return {.name = "i:*", .max_idle_s = kMaxIdleMs / 1000, .names_eviction = true, .order = order};
}

void check_idle_time(EvictionOrder order, int64_t late_ms, int64_t used_at_ms, bool by_wheel) {
  CAPTURE(used_at_ms);
  CAPTURE(by_wheel);
  MapFixture store({idling_map(order)});
  store.set("i:read");
  store.set("i:written");
  store.set("other");
  store.pass(used_at_ms);
  REQUIRE(store.get("i:read"));
  store.set("i:written");
  store.set("i:new");
  const auto keys_after = [&](int64_t ms) {
    for (int step = 0; step < 10; step++) {  // timers fire early, and have to be armed anew
      store.pass(ms / 10);
      if (by_wheel) store.run_background();
    }
    for (const char* name : {"i:read", "i:written", "i:new"}) {
      if (!by_wheel) store.has(name);
    }
    return store.keys_of(1);
  };
  CHECK(keys_after(kMaxIdleMs) == 3);
  CHECK(keys_after(late_ms + (by_wheel ? kWheelLateMs : 0)) == 0);
  CHECK(store.keyspace.maps().stats(1).expired.get() == 3);
  CHECK(store.has("other"));
}

}  // namespace

TEST_CASE("max-idle: a key goes never early, and at most one unit late") {
  for (const int64_t used_at_ms : {0, 1, 999, 30'500, 59'999, 60'000, 99'999}) {
    for (const bool by_wheel : {false, true}) {
      check_idle_time(EvictionOrder::kLru, 1000, used_at_ms, by_wheel);
      check_idle_time(EvictionOrder::kLfu, 61'000, used_at_ms, by_wheel);  // from the minute's end
    }
  }
}

TEST_CASE("max-idle: the earlier of TTL and idle time counts, and PERSIST keeps the timer") {
  MapFixture store({idling_map()});
  store.set("i:soon", MapFixture::kStartMs + 10);
  store.set("i:late", MapFixture::kStartMs + 10 * kMaxIdleMs);
  store.set("i:persisted", MapFixture::kStartMs + 10);
  const Key key("i:persisted");
  store.keyspace.set_expiry(0, key, store.keyspace.edit(0, key), kNoExpiry, Event::kPersist);
  store.pass(kMaxIdleMs / 2);
  store.run_background();
  CHECK(store.keys_of(1) == 2);
  store.pass(kMaxIdleMs);
  store.run_background();
  CHECK(store.keys_of(1) == 0);
}

TEST_CASE("max-idle: a promotion, a new max-idle and a new order restart the idle time") {
  MapFixture store({idling_map(EvictionOrder::kLfu)});
  store.set("i:a");
  SUBCASE("a replica") {
    store.keyspace.leave_expiry_to_master(true);
    store.pass(10 * kMaxIdleMs);
    CHECK(store.has("i:a"));
    store.keyspace.leave_expiry_to_master(false);
  }
  SUBCASE("a map that had no max-idle") {
    store.define({{.name = "i:*", .names_eviction = true, .order = EvictionOrder::kLfu}});
    store.pass(10 * kMaxIdleMs);
    store.run_background();
    store.define({idling_map(EvictionOrder::kLfu)});
  }
  SUBCASE("a key that was in no map") {
    store.define({});
    store.run_background();
    store.pass(10 * kMaxIdleMs);
    store.define({idling_map()});
  }
  SUBCASE("another order") {
    store.pass(kMaxIdleMs - 1000);
    store.define({idling_map(EvictionOrder::kLru)});
  }
  SUBCASE("a key from a file") {
    store.pass(kMaxIdleMs - 1000);
    store.define({idling_map(EvictionOrder::kLru)});
    store.keyspace.set_access_history(store.keyspace.peek(0, Key("i:a")), {.idle_seconds = 5000});
  }
  store.run_background();
  store.pass(kMaxIdleMs);
  store.run_background();
  CHECK(store.has("i:a"));
  store.pass(1000 + kWheelLateMs);
  store.run_background();
  CHECK(store.keys_of(1) == 0);
}

TEST_CASE("max-idle: a shorter time reaches the timers of existing keys") {
  MapFixture store({idling_map()});
  store.fill("i:", 100);
  store.define({{.name = "i:*", .max_idle_s = 5, .order = EvictionOrder::kLru}});
  store.run_background();
  store.pass(6000 + kWheelLateMs);
  store.run_background();
  CHECK(store.keys_of(1) == 0);
}

TEST_CASE("max-idle: timers outlive tables that grow and shrink") {
  MapFixture store({idling_map()});
  store.fill("i:", 500);
  store.pass(kMaxIdleMs / 2);
  store.fill("other", 20'000);
  for (int i = 0; i < 100; i++) REQUIRE(store.get("i:" + std::to_string(i)));
  store.pass(kMaxIdleMs / 2);
  store.run_background();
  CHECK(store.keys_of(1) == 500);
  store.pass(1000 + kWheelLateMs);
  store.run_background();
  CHECK(store.keys_of(1) == 100);
  for (int i = 0; i < 20'000; i++) store.remove("other" + std::to_string(i));
  store.run_background();
  store.pass(kMaxIdleMs / 2);
  store.run_background();
  CHECK(store.keyspace.size(0) == 0);
}

TEST_CASE("reassignment: the walk reaches every key, while keys come and go") {
  MapFixture store({{.name = "a*"}});
  store.fill("a", 2000);
  store.fill("ab", 2000);
  store.fill("c", 2000, 1);
  store.define({{.name = "a*"}, {.name = "ab*"}, {.name = "db:1"}});
  const Counter& left = store.keyspace.maps().keys_to_reassign;
  CHECK(left.get() == 6000);
  int slices = 0;
  for (; store.reassigner.run(0); slices++) {
    if (slices >= 5) continue;
    store.fill("ab-" + std::to_string(slices) + "-", 1000);
    store.remove("a" + std::to_string(slices));
    CHECK(left.get() > 0);
    REQUIRE(fault_in_maps(store.keyspace) == "");
  }
  CHECK(slices >= 5);
  CHECK(left.get() == 0);
  CHECK(store.keys_of(1) == 1995);
  CHECK(store.keys_of(2) == 7000);
  CHECK(store.keys_of(3) == 2000);
  store.define({{.name = "a*"}});
  store.run_background();
  CHECK(store.keys_of(1) == 8995);
  CHECK(store.keys_of(2) + store.keys_of(3) == 0);
}

TEST_CASE("reassignment: a key has the policy of its new map before the walk has come") {
  MapFixture store({idling_map()});
  store.set("i:a");
  store.set("i:b");
  store.define({idling_map(), {.name = "i:a*", .ttl_ms = 10 * kMaxIdleMs}});
  store.pass(2 * kMaxIdleMs);
  CHECK(store.has("i:a"));
  CHECK(!store.has("i:b"));
  store.set("i:a");
  CHECK(store.keyspace.peek(0, Key("i:a"))->has_expiry());
}

TEST_CASE("reassignment: the weight follows databases that are swapped and flushed") {
  MapFixture store({{.name = "db:0"}, {.name = "p*"}});
  store.fill("a", 30, 0);
  store.fill("b", 7, 1);
  store.fill("p", 5, 1);
  store.keyspace.swap(0, 1);
  store.run_background();
  CHECK(store.keys_of(1) == 7);
  store.keyspace.flush(0);
  CHECK(store.keyspace.maps().weight(1) == MapWeight{});
  CHECK(store.keyspace.maps().weight(2) == MapWeight{});
}

}  // namespace cobnut::testing
