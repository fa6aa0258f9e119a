// The ring, the ghosts and the duel, first alone and then in a keyspace.
#include "keyspace/eviction/probation.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <thread>

#include "keyspace/eviction/duel.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

// A key's position would depend on the random hash seed, and so would the duel's small sample.
Position numbered_position(uint64_t number) {
  for (int round = 0; round < 3; round++)
    number = ((number ^ number >> 32) + 1) * 0x9E3779B97F4A7C15u;
  return number ^ number >> 32;
}

// Half as many keys as fit are read again and again, among three times as many that come once.
void play_scan(Duel& duel, uint64_t room, KeyEvent read = KeyEvent::kRead) {
  std::mt19937_64 random(1);
  duel.fit_sample();
  for (uint64_t i = 0; i < 16 * room; i++) {
    const Position position = numbered_position(i % 4 == 0 ? random() % (room / 2) : room + i);
    if (read == KeyEvent::kReadAfterLoad) duel.note(KeyEvent::kInserted, position);
    duel.note(read, position);
  }
}

// Each key is read once, when a quarter as many keys as fit have come after it.
void play_sessions(Duel& duel, uint64_t room, KeyEvent read) {
  duel.fit_sample();
  for (uint64_t i = 100 * room; i < 104 * room; i++) {
    duel.note(KeyEvent::kInserted, numbered_position(i));
    duel.note(read, numbered_position(i - room / 4));
  }
}

// A full cache in which probation has won. Its domain is the server's, or the map 1.
struct CacheOnProbation : MapFixture {
  static constexpr uint64_t kRoom = 2000;

  explicit CacheOnProbation(MapNumber its_domain, bool only_expiring = false) : domain(its_domain) {
    MapPolicies policies;
    if (domain != kNoMap) policies[domain] = {.name = "*", .names_eviction = true};
    policies[domain].order = EvictionOrder::kLru;
    policies[domain].only_expiring = only_expiring;
    policies[domain].duel = duel;
    keyspace.evictor().set({EvictionOrder::kLru, only_expiring, true, {}});
    keyspace.set_maps(std::make_shared<const MapTable>(policies));
    flood(kRoom);
    play_scan(*duel, kRoom);
    flood(kRoom);
    REQUIRE(duel->favours_probation());
  }
  bool evict(std::span<const Position> spared = {}) {
    EvictResult result = EvictResult::kNotYet;
    while (result == EvictResult::kNotYet) result = keyspace.evictor().evict(spared);
    return result == EvictResult::kYes;
  }
  void flood(uint64_t keys, std::span<const Position> spared = {}) {
    for (uint64_t i = 0; i < keys; i++) {
      while (keyspace.stats().keys.get() >= kRoom) REQUIRE(evict(spared));
      set("flood" + std::to_string(flooded++), kStartMs + 1000);
    }
  }
  int read(const std::string& prefix, int keys) {
    int hits = 0;
    for (int i = 0; i < keys; i++) hits += get(prefix + std::to_string(i));
    return hits;
  }

  const MapNumber domain;
  const std::shared_ptr<Duel> duel = std::make_shared<Duel>([] { return kRoom; });
  uint64_t flooded = 0;
};

constexpr MapNumber kBothDomains[] = {kNoMap, 1};

}  // namespace

TEST_CASE("probation: the oldest key is due beyond a tenth of the keys or of the bytes") {
  size_t account = 0;
  Probation probation(1000, account);
  for (uint64_t i = 0; i < 100; i++) probation.push(4095, numbered_position(i), 128);
  CHECK(!probation.is_due({1000, 128'000}));
  CHECK(probation.is_due({999, 128'000}));
  CHECK(probation.is_due({1000, 127'999}));
  CHECK(probation.oldest().db == 4095);
  CHECK(probation.oldest().position == (numbered_position(0) & Probation::kKeptBits));
  for (uint64_t i = 100; i < 1000; i++) probation.push(0, numbered_position(i), 1 << 29);
  while (probation.is_due({1000, 128'000})) probation.pop();
  CHECK(probation.oldest().position == (numbered_position(998) & Probation::kKeptBits));
}

TEST_CASE("probation: ghosts are recent keys, and memory grows in small steps to two bytes a key") {
  constexpr uint64_t kKeys = 4000;
  size_t account = 0;
  {
    Probation probation(kKeys, account);
    for (uint64_t i = 0; i < 5 * kKeys; i++) {
      const size_t before = account;
      probation.push(0, numbered_position(i), 100);
      probation.add_ghost(numbered_position(i));
      REQUIRE(account <= before + 24);
    }
    CHECK((account >= 2 * kKeys && account < 2 * kKeys + 128));
    const auto take_from = [&](uint64_t first) {
      int found = 0;
      for (uint64_t i = 0; i < 1000; i++)
        found += probation.take_ghost(numbered_position(first + i));
      return found;
    };
    CHECK(take_from(5 * kKeys - 1000) > 950);
    CHECK(take_from(5 * kKeys - 1000) < 50);
    CHECK(take_from(0) < 50);
  }
  CHECK(account == 0);
}

TEST_CASE("duel: recency leads, loses to a scan, and wins again with sessions") {
  for (const uint64_t room : {1000u, 3000u, 20'000u}) {
    Duel duel([room] { return room; });
    CHECK(!duel.samples(0));
    play_sessions(duel, room, KeyEvent::kRead);
    CHECK(!duel.favours_probation());
    play_scan(duel, room);
    CHECK(duel.favours_probation());
    play_sessions(duel, room, KeyEvent::kMissed);
    CHECK(!duel.favours_probation());
  }
}

TEST_CASE("duel: only reads are points, also those that a store has served") {
  using enum KeyEvent;
  for (const KeyEvent event : {kWritten, kMissed, kInserted, kDeleted, kReadAfterLoad}) {
    Duel duel([] { return 3000; });
    play_scan(duel, 3000, event);
    CHECK(duel.favours_probation() == (event == kReadAfterLoad));
  }
}

TEST_CASE("duel: it follows the size of its domain, and threads may play at once") {
  uint64_t room = 100;
  Duel duel([&room] { return room; });
  play_scan(duel, 3000, KeyEvent::kReadAfterLoad);
  CHECK(!duel.favours_probation());
  room = 3000;
  std::thread other([&] { play_scan(duel, room); });
  play_scan(duel, room);
  other.join();
  play_scan(duel, room);
  CHECK(duel.favours_probation());
}

TEST_CASE("duel: a pause ends with the next eviction") {
  CacheOnProbation cache(kNoMap);
  cache.duel->pause();
  CHECK(!cache.duel->samples(0));
  REQUIRE(cache.evict());
  CHECK(cache.duel->samples(0));
}

TEST_CASE("probation: popular keys that nobody reads any more make way for new ones") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain);
    for (int batch = 0; batch < 300; batch++) {
      const std::string prefix = std::to_string(batch) + ":";
      cache.fill(prefix, 50);
      for (int hit = 0; hit < 2; hit++) cache.read(prefix, 50);
      if (batch < 10) cache.read("0:", 50);
      cache.flood(1);
    }
    CHECK(cache.read("0:", 50) < 10);
  }
}

TEST_CASE("probation: two hits or a ghost let a key outlast a flood") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain);
    for (const char* prefix : {"once", "twice", "back"}) {
      cache.fill(prefix, 40);
      cache.read(prefix, 40);
      if (Bytes(prefix) == "twice") cache.read(prefix, 40);
      cache.flood(250);
    }
    cache.fill("back", 40);
    cache.flood(2 * cache.kRoom);
    CHECK(cache.read("once", 40) < 8);
    CHECK(cache.read("twice", 40) > 32);
    CHECK(cache.read("back", 40) > 32);
  }
}

TEST_CASE("probation: the ring takes no key that sticks, is named, or lacks a required TTL") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain, true);
    cache.set("lasting");
    cache.set("named", cache.kStartMs + 1000);
    cache.set("sticks", cache.kStartMs + 1000);
    cache.keyspace.set_sticky(0, Key("sticks"), cache.keyspace.peek(0, Key("sticks")), true);
    const Position spared[] = {key_position("named")};
    cache.flood(500, spared);
    while (cache.evict(spared)) {
    }
    CHECK(cache.keyspace.size(0) == 3);
    CHECK((cache.has("lasting") && cache.has("named") && cache.has("sticks")));
  }
}

TEST_CASE("probation: a key that is deleted and written again does not go for its old item") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain);
    for (int i = 0; i < 500; i++) {
      cache.set("lock");
      cache.flood(2);
      REQUIRE(cache.has("lock"));
      cache.remove("lock");
    }
  }
}

TEST_CASE("probation: items of swapped and flushed databases are passed over") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain);
    cache.fill("flushed", 50, 1);
    cache.keyspace.flush(1);
    cache.keyspace.swap(0, 1);
    while (cache.evict()) {
    }
    CHECK(cache.keyspace.stats().keys.get() == 0);
  }
}

TEST_CASE("probation: recency returns after a time with room") {
  for (const MapNumber domain : kBothDomains) {
    CacheOnProbation cache(domain);
    cache.pass(1000);
    cache.fill("session", 400);
    CHECK(!cache.duel->favours_probation());
    cache.flood(400);
    CHECK(cache.read("session", 400) > 300);  // Probation would keep hardly any.
  }
}

TEST_CASE("probation: its memory counts, until recency wins or the policy changes") {
  for (const bool loses : {false, true}) {
    CacheOnProbation cache(kNoMap);
    const size_t before = cache.keyspace.metadata_bytes();
    loses ? play_sessions(*cache.duel, cache.kRoom, KeyEvent::kRead) : cache.define({});
    REQUIRE(cache.evict());
    CHECK(cache.keyspace.metadata_bytes() <= before - 2 * cache.kRoom);
  }
}

}  // namespace cobnut::testing
