// Which keys a map evicts, and which domain of keys gives first at maxmemory.
#include "keyspace/maps/map_hand.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "keyspace/eviction/evictor.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

MapPolicy evicting_map(EvictionOrder order, const char* name = "m:*", uint64_t max_keys = 1) {
  return {.name = name,
          .max_keys = max_keys,
          .names_eviction = true,
          .order = order,
          .only_expiring = order == EvictionOrder::kTtl};
}

// False: no key may go.
template <typename Evict>
bool has_evicted(const Evict& evict) {
  for (int searches = 0; searches < 1000; searches++) {
    const EvictResult evicted = evict();
    if (evicted != EvictResult::kNotYet) return evicted == EvictResult::kYes;
  }
  FAIL("the search does not end");
  return false;
}

bool evict_first_map(MapFixture& store, std::span<const Position> spared = {}) {
  return has_evicted([&] { return store.keyspace.evictor().evict_from_maps(map_bit(1), spared); });
}

std::string map_key(int i) { return "m:" + std::to_string(i); }

// The map has 2000 keys, and `favour` makes the first 500 worth most. Returns how many of them are
// left when 1000 keys have gone.
template <typename Favour>
int favoured_survivors(EvictionOrder order, const Favour& favour) {
  MapFixture store({evicting_map(order)});
  store.fill("other", 2000);
  for (int i = 0; i < 2000; i++) store.set(map_key(i), MapFixture::kStartMs + 1'000'000);
  store.pass(5000);
  for (int i = 0; i < 500; i++) favour(store, map_key(i));
  while (store.keys_of(1) > 1000) REQUIRE(evict_first_map(store));
  CHECK(store.keyspace.size(0) - store.keys_of(1) == 2000);
  CHECK(store.keyspace.maps().stats(1).evicted.get() == 2000 - store.keys_of(1));
  int left = 0;
  for (int i = 0; i < 500; i++) left += store.has(map_key(i));
  return left;
}

}  // namespace

TEST_CASE("map hand: each order keeps the keys that it values") {
  using enum EvictionOrder;
  const auto read = [](MapFixture& store, const std::string& name) { store.get(name); };
  const auto prolong = [](MapFixture& store, const std::string& name) {
    store.set(name, MapFixture::kStartMs + 2'000'000);
  };
  CHECK(favoured_survivors(kLru, read) > 470);
  CHECK(favoured_survivors(kLfu, read) > 470);
  CHECK(favoured_survivors(kTtl, prolong) > 470);
  CHECK(std::abs(favoured_survivors(kRandom, read) - 250) < 80);
}

TEST_CASE("map hand: a map keeps times or frequencies, whatever the server keeps") {
  MapFixture store(
      {evicting_map(EvictionOrder::kLfu, "f*"), evicting_map(EvictionOrder::kLru, "r*")});
  for (const EvictionOrder of_server : {EvictionOrder::kLru, EvictionOrder::kLfu}) {
    store.keyspace.evictor().set({.order = of_server});
    for (const char* name : {"f", "r", "other"}) store.set(name);
    const auto counts = [&](Bytes name) {
      return store.keyspace.counts_uses(*store.keyspace.peek(0, Key(name)).entry);
    };
    CHECK(counts("f"));
    CHECK(!counts("r"));
    CHECK(counts("other") == (of_server == EvictionOrder::kLfu));
  }
}

TEST_CASE("map hand: a tiny map evicts in exact order, also among many other keys") {
  for (const int others : {0, 30'000}) {
    for (const std::string prefix : {"m:", "m:{tag}"}) {
      MapFixture store({evicting_map(EvictionOrder::kLru)});
      store.fill("other", others);
      while (store.keyspace.stats().evicted.get() < 2) {  // the hand learns where the map is not
        store.set(prefix);
        REQUIRE(evict_first_map(store));
      }
      for (int i = 0; i < 8; i++) {
        store.set(prefix + std::to_string(i));
        store.pass(1000);
      }
      for (int i = 0; i < 8; i++) {
        REQUIRE(evict_first_map(store));
        CHECK(!store.has(prefix + std::to_string(i)));
      }
      CHECK(!evict_first_map(store));
      CHECK(store.keyspace.size(0) == others);
    }
  }
}

TEST_CASE("map hand: it finds keys that come to segments which it has learned to skip") {
  MapFixture store({evicting_map(EvictionOrder::kRandom)});
  store.fill("other", 5000);
  store.fill("m:{tag}", 3000);
  while (store.keys_of(1) > 0) REQUIRE(evict_first_map(store));
  store.fill("m:", 50);
  store.fill("more", 5000);  // segments split
  while (store.keys_of(1) > 0) REQUIRE(evict_first_map(store));
  store.define({{}, evicting_map(EvictionOrder::kRandom, "m*")});
  store.run_background();
  while (store.keys_of(2) > 0)
    REQUIRE(has_evicted([&] { return store.keyspace.evictor().evict_from_maps(map_bit(2)); }));
  CHECK(store.keyspace.size(0) == 5000);
}

TEST_CASE("map hand: keys that stick stay, and those without a TTL under the order ttl") {
  MapFixture store({evicting_map(EvictionOrder::kTtl)});
  store.fill("m:", 50);
  store.set("m:sticks", MapFixture::kStartMs + 1000);
  store.keyspace.set_sticky(0, Key("m:sticks"), store.keyspace.peek(0, Key("m:sticks")), true);
  store.set("m:goes", MapFixture::kStartMs + 2000);
  store.set("m:flushed", MapFixture::kStartMs + 500, 1);
  store.keyspace.flush(1);
  CHECK(evict_first_map(store));
  CHECK(!store.has("m:goes"));
  CHECK(!evict_first_map(store));
}

TEST_CASE("map hand: named keys stay, also if they are more than one sample") {
  for (const int named : {1, 10, 11, 200}) {
    CAPTURE(named);
    MapFixture store({evicting_map(EvictionOrder::kLru)});
    store.fill("m:", named);
    std::vector<Position> spared;
    for (int i = 0; i < named; i++) spared.push_back(key_position(map_key(i)));
    std::ranges::sort(spared);
    store.pass(5000);
    store.set("m:newest");
    CHECK(evict_first_map(store, spared));
    CHECK(!store.has("m:newest"));
    CHECK(!evict_first_map(store, spared));
    CHECK(store.keys_of(1) == named);
  }
}

TEST_CASE("map hand: a key that another map has taken over is not evicted for the old one") {
  MapFixture store({evicting_map(EvictionOrder::kLru)});
  store.fill("m:kept", 30);
  store.fill("m:", 30);
  store.define({evicting_map(EvictionOrder::kLru), evicting_map(EvictionOrder::kNone, "m:kept*")});
  while (evict_first_map(store)) {
  }
  CHECK(store.keyspace.size(0) == 30);
  CHECK(store.keys_of(2) == 30);
}

TEST_CASE("at maxmemory the largest domain without a limit gives first") {
  using enum EvictionOrder;
  MapFixture store({evicting_map(kLru, "own:*", 0), evicting_map(kLru, "limited:*"),
                    evicting_map(kNone, "never:*", 0)});
  store.keyspace.evictor().set({.order = kLru, .limited = true});
  for (const char* prefix : {"own:", "limited:", "never:"}) store.fill(prefix, 900);
  store.fill("out:", 300);
  const auto evict = [&] { return has_evicted([&] { return store.keyspace.evictor().evict(); }); };
  for (int i = 0; i < 500; i++) REQUIRE(evict());
  CHECK(store.keys_of(1) == 400);
  for (int i = 0; i < 500; i++) REQUIRE(evict());
  CHECK(std::abs(static_cast<int>(store.keys_of(1)) - 100) < 20);
  while (evict()) {
  }
  CHECK(store.keyspace.size(0) == 1800);
  CHECK(store.keys_of(2) + store.keys_of(3) == 1800);
}

TEST_CASE("volatile policies do not take max-idle for a TTL") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kTtl}) {
    MapFixture store({{.name = "m:*", .max_idle_s = 100, .order = order, .only_expiring = true}});
    store.keyspace.evictor().set({.order = order, .only_expiring = true, .limited = true});
    store.fill("m:", 300);
    store.set("m:goes", MapFixture::kStartMs + 1'000'000);
    while (has_evicted([&] { return store.keyspace.evictor().evict(); })) {
    }
    CHECK(store.keys_of(1) == 300);
    CHECK(!store.has("m:goes"));
  }
}

}  // namespace cobnut::testing
