// Rosters follow every change of a small domain, and removed keys give all their memory back.
#include "keyspace/eviction/roster.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <unordered_map>
#include <utility>

#include "keyspace/eviction/evictor.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

constexpr int64_t kInAnHour = MapFixture::kStartMs + 3'600'000;

// Only keys with a TTL may be evicted: by the server's policy, or by that of the map "m:*".
struct FewTtls : MapFixture {
  explicit FewTtls(bool has_map, int others = 20'000) {
    keyspace.evictor().set({.order = EvictionOrder::kLru, .only_expiring = true, .limited = true});
    if (has_map) {
      define({{.name = "m:*",
               .names_eviction = true,
               .order = EvictionOrder::kTtl,
               .only_expiring = true}});
    }
    fill("m:other", others);
  }
  bool evict() {
    for (int searches = 0; searches < 1000; searches++) {
      const EvictResult evicted = keyspace.evictor().evict();
      if (evicted != EvictResult::kNotYet) return evicted == EvictResult::kYes;
    }
    FAIL("the search does not end");
    return false;
  }
  void complete_roster() {
    for (int i = 0; i < 50; i++) {
      set("m:first", kInAnHour);
      REQUIRE(evict());
    }
  }
  void change_at_random(std::mt19937& random) {
    const std::string name = "m:" + std::to_string(random() % 300);
    const Key key(name);
    const int db = static_cast<int>(random() % 2);
    const Found found = keyspace.peek(db, key);
    const int64_t expiry_ms = random() % 2 == 0 ? kInAnHour : kNoExpiry;
    const auto choice = random() % 100;
    if (choice == 0) {
      keyspace.swap(0, 1);
    } else if (choice < 10) {
      evict();
    } else if (choice < 50 || !found) {
      set(name, expiry_ms, db);
    } else if (choice < 70) {
      REQUIRE(keyspace.set_expiry(db, key, found, expiry_ms, Event::kExpire) == WriteResult::kOk);
    } else if (choice < 80) {
      keyspace.set_sticky(db, key, found, !found->is_sticky());
    } else {
      keyspace.remove(db, key, found, Event::kDel);
    }
  }
  uint64_t evictable_keys() {
    uint64_t count = 0;
    for (const int db : {0, 1}) {
      keyspace.reader(db).for_each(
          [&](Bytes, const Entry& entry) { count += entry.has_expiry() && !entry.is_sticky(); });
    }
    return count;
  }
  uint64_t lines() const { return keyspace.evictor().lines_searched(); }
  size_t bytes() const { return keyspace.used_bytes(); }
};

// Under one hash tag, two of about 60,000 keys agree in all bits that a roster keeps.
std::pair<std::string, std::string> find_twins() {
  std::unordered_map<Position, std::string> names;
  for (int i = 0;; i++) {
    const std::string name = "m:{twins}" + std::to_string(i);
    const auto [first, is_new] = names.emplace(Key(name).position & kPlacingMask, name);
    if (!is_new) return {first->second, name};
  }
}

}  // namespace

TEST_CASE("roster: a key is neither evicted nor hidden for its twin") {
  const auto [one, other] = find_twins();
  for (const bool has_map : {false, true}) {
    for (const auto& [member, twin] : {std::pair(one, other), std::pair(other, one)}) {
      FewTtls store(has_map);
      store.complete_roster();
      store.set(one);
      store.set(other);
      store.set(member, kInAnHour);
      CHECK(store.evict());
      CHECK(!store.has(member));
      CHECK(store.has(twin));

      store.set("m:third", kInAnHour);
      store.set(member, kInAnHour);
      store.remove(twin);
      const uint64_t lines = store.lines();
      CHECK(store.evict());
      CHECK(store.evict());
      CHECK(store.evictable_keys() == 0);
      CHECK(store.lines() - lines < 80);
    }
  }
}

TEST_CASE("roster: it lists just the keys that may be evicted, after any changes") {
  for (const bool has_map : {false, true}) {
    CAPTURE(has_map);
    FewTtls store(has_map);
    std::mt19937 random(1);
    for (int i = 0; i < 3000; i++) store.change_at_random(random);  // also while the roster fills
    store.fill("m:more", 20'000);                                   // segments split and move
    for (int i = 0; i < 3000; i++) store.change_at_random(random);
    const uint64_t evictable = store.evictable_keys(), lines = store.lines();
    REQUIRE(evictable > 50);
    for (uint64_t i = 0; i < evictable; i++) REQUIRE(store.evict());
    CHECK(store.lines() - lines < 40 * evictable);
    CHECK(store.evictable_keys() == 0);
    CHECK(!store.evict());
  }
}

TEST_CASE("roster: a flush and a new policy begin it anew") {
  FewTtls store(false);
  store.complete_roster();
  store.set("flushed", kInAnHour, 1);
  store.set("kept", kInAnHour);
  store.keyspace.flush(1);
  CHECK(store.evict());
  CHECK(!store.has("kept"));
  CHECK(!store.evict());
  store.complete_roster();
  store.keyspace.evictor().set({.order = EvictionOrder::kLru, .limited = true});
  CHECK(store.evict());
}

TEST_CASE("roster: it counts as used memory, and goes when its domain grows") {
  FewTtls listed(false), plain(false);
  listed.complete_roster();
  const auto add_to_both = [&](int first, int end) {
    for (int i = first; i < end; i++) {
      listed.set(std::to_string(i), kInAnHour);
      plain.set(std::to_string(i), kInAnHour);
    }
    return static_cast<int64_t>(listed.bytes() - plain.bytes());
  };
  const int64_t with_few = add_to_both(0, 500);
  CHECK(with_few > 500 * 8);
  CHECK(with_few < 500 * 32);
  CHECK(add_to_both(500, 1000) < 500 * 8);
}

// The keys exist before and after, so that the table keeps its size.
TEST_CASE("keys that lose their TTL, or are deleted or evicted, leave no timers behind") {
  for (const bool has_map : {false, true}) {
    for (const int way : {0, 1, 2}) {
      CAPTURE(has_map);
      CAPTURE(way);
      FewTtls store(has_map, 5000);
      store.complete_roster();
      const size_t before = store.bytes();
      for (int i = 0; i < 500; i++) {
        const std::string name = "m:other" + std::to_string(i);
        store.set(name, kInAnHour + 100 * i);
        if (way == 1) store.remove(name);
        if (way == 2) REQUIRE(store.evict());
        store.set(name);
      }
      store.run_background();
      CHECK(store.bytes() <= before + 512);  // The pool may have one more span.
    }
  }
}

TEST_CASE("keys expire in a segment that had freed its timers") {
  FewTtls store(false, 5000);
  for (int i = 0; i < 200; i++) {
    store.set("lock", MapFixture::kStartMs + 1000);
    store.remove("lock");
    store.set(std::to_string(i), MapFixture::kStartMs + 2000 + 50 * i);
    if (i % 4 != 0) store.remove(std::to_string(i));
  }
  store.set("lock", MapFixture::kStartMs + 5000);
  store.pass(60'000);
  store.run_background();
  CHECK(store.keyspace.size(0) == 5000);
}

}  // namespace cobnut::testing
