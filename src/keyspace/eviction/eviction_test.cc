// Who goes when memory is short: ages, the hand, and the rules of each policy.
#include "keyspace/eviction/eviction.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <span>
#include <string>
#include <vector>

#include "keyspace/eviction/evictor.h"
#include "keyspace/keyspace.h"
#include "keyspace/table/segment.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

constexpr int64_t kNow = 1'700'000'000'000;

struct Evictions : MutationListener {
  std::vector<std::string> keys;
  void on_mutation(const Mutation& mutation) override {
    if (mutation.event == Event::kEvicted) keys.emplace_back(mutation.key.bytes);
  }
};

struct Store {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 2, pages, large_allocator(AllocatorKind::kPooled), kNow};
  Evictions evictions;

  explicit Store(EvictionOrder order, bool only_expiring = false) {
    keyspace.add_listener(&evictions);
    keyspace.set_now_ms(kNow);
    keyspace.evictor().set({order, only_expiring, true, {}});
  }
  void set(const std::string& name, int64_t expiry_ms = kNoExpiry, int db = 0) {
    const Key key(name);
    REQUIRE(keyspace.put(db, key, keyspace.edit(db, key), string_value("value of some bytes"),
                         expiry_ms, Event::kSet) == WriteResult::kOk);
  }
  bool get(const std::string& name) { return static_cast<bool>(keyspace.find(0, Key(name))); }
  bool has(const std::string& name) { return static_cast<bool>(keyspace.peek(0, Key(name))); }
  bool evict(std::span<const Position> spared = {}) {
    for (;;) {
      const EvictResult evicted = keyspace.evictor().evict(spared);
      if (evicted != EvictResult::kNotYet) return evicted == EvictResult::kYes;
    }
  }
};

std::string name(int i) { return "key:" + std::to_string(i); }

}  // namespace

TEST_CASE("a hit halves the age or ends it, and keeps the TTL bit") {
  Ages ages(Favour::kFrequency, 0);
  const auto byte = static_cast<uint8_t>(ages.of_new_key() | kTtlBit);
  ages = Ages(Favour::kFrequency, 40);
  CHECK(ages.age(byte) == Ages::kOfNewKey + 40);
  CHECK(ages.age(ages.after_hit(byte)) == (Ages::kOfNewKey + 40) / 2);
  CHECK((ages.after_hit(byte) & kTtlBit) != 0);
  CHECK((ages.after_hit(byte & Ages::kMost) & kTtlBit) == 0);
  CHECK(ages.age(ages.of_new_key()) == Ages::kOfNewKey);
  ages = Ages(Favour::kRecency, 40);
  CHECK(ages.age(ages.after_hit(byte)) == 0);
  CHECK((ages.after_hit(byte) & kTtlBit) != 0);
  CHECK(ages.age(ages.of_new_key()) == 0);
}

TEST_CASE("the frequency of a key rises slower and slower, and sinks with time") {
  const FrequencyRule rule;
  uint32_t word = FrequencyRule::word(7, FrequencyRule::kOfNewKey);
  word = rule.after_use(word, 7, 12345);
  CHECK(rule.count(word, 7) == 6);  // the first use always counts
  CHECK(rule.count(rule.after_use(word, 7, 10), 7) == 6);
  CHECK(rule.count(rule.after_use(word, 7, 11), 7) == 7);
  CHECK(rule.count(word, 9) == 4);
  CHECK(rule.count(word, 100) == 0);
  CHECK(FrequencyRule{10, 0}.count(word, 100) == 6);
  const uint32_t most = FrequencyRule::word(7, FrequencyRule::kMost);
  CHECK(rule.after_use(most, 7, 0) == most);
}

TEST_CASE("a change of the policy turns times of use into frequencies, and back") {
  for (int64_t began_s = 1000; began_s < 1300; began_s += 7) {
    Store store(EvictionOrder::kLru);
    Keyspace& keyspace = store.keyspace;
    const auto pass = [&](int64_t seconds) {
      keyspace.set_time({(began_s + seconds) * 1000, kNow});
    };
    const auto peek = [&](const char* name) { return keyspace.peek(0, Key(Bytes(name))); };
    const auto idle = [&](const char* name) {
      return peek(name)->idle_seconds(keyspace.clock_ms());
    };
    pass(0);
    for (const char* name : {"unread", "read", "written"}) store.set(name);
    keyspace.evictor().set({EvictionOrder::kLfu, false, true, {.log_factor = 0}});
    CHECK(keyspace.frequency(*peek("unread").entry) == FrequencyRule::kOfNewKey);
    pass(120);
    store.get("read");
    store.set("written", kNow + 1000);  // needs another block
    store.set("new");
    CHECK(keyspace.frequency(*peek("unread").entry) == FrequencyRule::kOfNewKey - 2);
    CHECK(keyspace.frequency(*peek("read").entry) == FrequencyRule::kOfNewKey - 1);
    CHECK(keyspace.frequency(*peek("written").entry) == FrequencyRule::kOfNewKey - 1);
    CHECK(keyspace.frequency(*peek("new").entry) == FrequencyRule::kOfNewKey);

    keyspace.evictor().set({EvictionOrder::kLru, false, true, {}});
    pass(720);
    CHECK(idle("unread") == 720);
    for (const char* name : {"read", "written", "new"}) {  // only the minute is known
      CHECK(idle(name) >= 540);
      CHECK(idle(name) <= 600);
    }
    store.get("read");
    store.set("new");
    pass(725);
    CHECK(idle("read") == 5);
    CHECK(idle("new") == 5);
  }
}

TEST_CASE("keys that are read stay, whatever the table does meanwhile") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kLfu}) {
    Store store(order);
    constexpr int kRead = 500, kKeys = 5000;
    for (int i = 0; i < kKeys; i++) store.set(name(i));
    for (int i = 0; i < kRead; i++) store.get(name(i));  // else they are the oldest keys
    for (int i = 0; i < 10 * kKeys; i++) {
      store.get(name(i % kRead));
      store.set(name(kKeys + i));  // the table grows and moves keys
      if (i % 20 != 0) REQUIRE(store.evict());
    }
    int left = 0;
    for (int i = 0; i < kRead; i++) left += store.has(name(i));
    CHECK(left > kRead * 9 / 10);
    CHECK(store.keyspace.stats().evicted.get() == store.evictions.keys.size());
  }
}

TEST_CASE("a key that returns soon is known, and older than those that are read only once") {
  Store store(EvictionOrder::kLfu);
  constexpr int kKeys = 2000;
  for (int i = 0; i < kKeys; i++) store.set(name(i));
  REQUIRE(store.evict());
  const std::string gone = store.evictions.keys.back();
  store.set(gone);
  for (int i = 0; i < kKeys / 2; i++) {
    REQUIRE(store.evict());
    store.set(name(kKeys + i));
  }
  CHECK(store.has(gone));
}

TEST_CASE("a key that was just written stays while others are older") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kLfu}) {
    CAPTURE(static_cast<int>(order));
    Store store(order);
    constexpr int kKeys = 10'000;
    for (int i = 0; i < kKeys; i++) store.set(name(i));
    store.keyspace.set_now_ms(kNow + 100'000);
    int gone = 0;
    for (int i = 0; i < 4000; i++) {
      store.set("lock");
      REQUIRE(store.evict());
      REQUIRE(store.evict());
      store.set(name(2 * kKeys + i));
      gone += !store.has("lock");
      const Key key("lock");
      if (store.has("lock"))
        store.keyspace.remove(0, key, store.keyspace.peek(0, key), Event::kDel);
    }
    CHECK(gone == 0);
  }
}

TEST_CASE("a large value does not go for the room that it needs itself") {
  Store store(EvictionOrder::kLfu);
  constexpr int kKeys = 20'000;
  for (int i = 0; i < kKeys; i++) store.set(name(i));
  const std::string value(300'000, 'x');
  const Key large("large");
  const size_t before = store.keyspace.used_bytes();
  REQUIRE(store.keyspace.put(0, large, {}, string_value(value), kNoExpiry, Event::kSet) ==
          WriteResult::kOk);
  while (store.keyspace.used_bytes() > before) REQUIRE(store.evict());
  CHECK(store.has("large"));
  CHECK(store.evictions.keys.size() < kKeys);
}

TEST_CASE("keys that come with a past go before or after others, as that says") {
  for (const EvictionOrder order :
       {EvictionOrder::kLru, EvictionOrder::kLfu, EvictionOrder::kLrm}) {
    Store store(order);
    constexpr int kKeys = 10'000;
    const AccessHistory hot{.idle_seconds = 0, .frequency = 255}, cold{100'000, 0};
    for (int i = 0; i < kKeys; i++) {
      store.set(name(i), i % 4 == 0 ? kNow + 1'000'000 : kNoExpiry);
      store.keyspace.set_access_history(store.keyspace.peek(0, Key(name(i))),
                                        i % 2 == 0 ? hot : cold);
    }
    for (int i = 0; i < kKeys * 4 / 10; i++) REQUIRE(store.evict());
    int hot_keys = 0;
    for (int i = 0; i < kKeys; i += 2) hot_keys += store.has(name(i));
    CHECK(hot_keys > kKeys / 2 * 95 / 100);
    CHECK(store.keyspace.expiring_size(0) > kKeys / 4 * 9 / 10);
  }
}

TEST_CASE("a search ends when no key may go") {
  Store store(EvictionOrder::kLru, true);
  CHECK(store.keyspace.evictor().evict() == EvictResult::kNone);  // no key at all
  for (int i = 0; i < 20'000; i++) store.set(name(i));
  CHECK(!store.evict());
  store.set("due", kNow + 1000);
  CHECK(store.evict());
  CHECK(store.evictions.keys == std::vector<std::string>{"due"});
  CHECK(!store.evict());
  CHECK(store.keyspace.size(0) == 20'000);
}

TEST_CASE("keys that are spared stay, and a search ends when only they are left") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kLfu, EvictionOrder::kLrm,
                                    EvictionOrder::kRandom, EvictionOrder::kTtl}) {
    for (const int keys : {2, 10, 3000}) {
      Store store(order);
      for (int i = 0; i < keys; i++) store.set(name(i), kNow + 1000 + i);
      std::vector<Position> spared{key_position(name(0)), key_position(name(1)),
                                   key_position("none")};
      std::ranges::sort(spared);
      while (store.evict(spared)) {
      }
      CHECK(store.keyspace.size(0) == 2);
      CHECK(store.has(name(0)));
      CHECK(store.has(name(1)));
      CHECK(store.evict());
    }
  }
}

TEST_CASE("volatile policies take keys that expire, and no others") {
  for (const EvictionOrder order : {EvictionOrder::kLru, EvictionOrder::kLfu, EvictionOrder::kLrm,
                                    EvictionOrder::kRandom, EvictionOrder::kTtl}) {
    Store store(order, true);
    constexpr int kKeys = 3000;
    for (int i = 0; i < kKeys; i++) store.set(name(i), i % 3 == 0 ? kNow + 1000 + i : kNoExpiry);
    while (store.evict()) {
    }
    CHECK(store.evictions.keys.size() == kKeys / 3);
    CHECK(store.keyspace.size(0) == kKeys - kKeys / 3);
    CHECK(store.keyspace.expiring_size(0) == 0);
  }
}

TEST_CASE("volatile-ttl takes keys that expire soon") {
  Store store(EvictionOrder::kTtl, true);
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; i++) store.set(name(i), kNow + 1000 + i);
  int64_t sum = 0;
  for (int i = 0; i < 500; i++) {
    REQUIRE(store.evict());
    sum += std::stoi(store.evictions.keys.back().substr(4));
  }
  CHECK(sum / 500 < kKeys * 15 / 100);
}

TEST_CASE("a search ends when no key may go, and begins again when one has changed") {
  for (const EvictionOrder order :
       {EvictionOrder::kLru, EvictionOrder::kLfu, EvictionOrder::kRandom, EvictionOrder::kTtl}) {
    const bool only_expiring = order == EvictionOrder::kTtl;
    Store store(order, only_expiring);
    constexpr int kKeys = 5000, kStaying = 3000;
    for (int i = 0; i < kKeys; i++) {
      store.set(name(i), only_expiring ? kNow + 1000 : kNoExpiry);
      const std::string text = name(i);
      const Key key(text);
      if (i < kStaying) store.keyspace.set_sticky(0, key, store.keyspace.peek(0, key), true);
    }
    for (int i = kStaying; i < kKeys; i++) REQUIRE(store.evict());
    CHECK(store.keyspace.evictor().candidates(store.keyspace.evictor().settings()) > 0);
    CHECK(!store.evict());
    CHECK(store.keyspace.evictor().candidates(store.keyspace.evictor().settings()) == 0);
    CHECK(store.keyspace.size(0) == kStaying);
    const std::string text = name(7);
    store.keyspace.set_sticky(0, Key(text), store.keyspace.peek(0, Key(text)), false);
    CHECK(store.keyspace.evictor().candidates(store.keyspace.evictor().settings()) > 0);
    CHECK(store.evict());
    CHECK(store.evictions.keys.back() == text);
    CHECK(!store.evict());
  }
}

TEST_CASE("volatile-ttl passes over sticky keys, however soon they expire") {
  Store store(EvictionOrder::kTtl, true);
  constexpr int kKeys = 5000;
  for (int i = 0; i < kKeys; i++) {
    store.set(name(i), kNow + (i % 2 == 0 ? 1000 : 500'000));
    const std::string text = name(i);
    const Key key(text);
    if (i % 2 == 0) store.keyspace.set_sticky(0, key, store.keyspace.peek(0, key), true);
  }
  for (int i = 0; i < kKeys / 2; i++) REQUIRE(store.evict());
  CHECK(!store.evict());
  CHECK(store.keyspace.size(0) == kKeys / 2);
}

TEST_CASE("a limit that comes late finds the keys that were used last") {
  for (const EvictionOrder before : {EvictionOrder::kNone, EvictionOrder::kLru}) {
    Store store(EvictionOrder::kNone);
    constexpr int kRead = 1000, kKeys = 20'000;
    store.keyspace.evictor().set({before, false, false, {}});
    for (int i = 0; i < kKeys; i++) store.set(name(i));
    store.keyspace.set_now_ms(kNow + 10'000);
    for (int i = 0; i < kRead; i++) store.get(name(i));
    store.keyspace.evictor().set({EvictionOrder::kLru, false, true, {}});
    for (int i = 0; i < kKeys / 2; i++) REQUIRE(store.evict());
    int left = 0;
    for (int i = 0; i < kRead; i++) left += store.has(name(i));
    CHECK(left > kRead * 95 / 100);
  }
}

TEST_CASE("the oldest keys go first, also if the shard rests between its victims") {
  Store store(EvictionOrder::kLru);
  constexpr int kKeys = 4000;
  for (int i = 0; i < kKeys; i++) {
    store.set(name(i));
    store.keyspace.set_access_history(store.keyspace.peek(0, Key(name(i))), {1'000'000});
  }
  for (int i = 0; i < kKeys; i++) {
    store.keyspace.set_now_ms(store.keyspace.now_ms() + 11'000);
    REQUIRE(store.evict());
    store.set(name(kKeys + i));
  }
  int left = 0;
  for (int i = 0; i < kKeys; i++) left += store.has(name(i));
  CHECK(left < kKeys / 10);
}

TEST_CASE("lrm counts writes, and not reads") {
  Store store(EvictionOrder::kLrm);
  constexpr int kKeys = 3000;
  for (int i = 0; i < kKeys; i++) store.set(name(i));
  for (int i = 0; i < 4 * kKeys; i++) {
    store.get("key:1");
    store.set("key:2");
    REQUIRE(store.evict());
    store.set(name(kKeys + i));
  }
  CHECK(!store.has("key:1"));
  CHECK(store.has("key:2"));
}

TEST_CASE("a flushed table gives no victims, other databases do") {
  Store store(EvictionOrder::kRandom);
  for (int i = 0; i < 3000; i++) store.set(name(i));
  store.set("other", kNoExpiry, 1);
  store.keyspace.flush(0);
  CHECK(store.evict());
  CHECK(store.evictions.keys == std::vector<std::string>{"other"});
  CHECK(!store.evict());
}

TEST_CASE("what has expired goes as expired") {
  Store store(EvictionOrder::kLru);
  for (int i = 0; i < 100; i++) store.set(name(i), kNow + 10);
  store.keyspace.set_now_ms(kNow + 1000);
  store.keyspace.upkeep().remove_expired_keys(1'000'000);
  CHECK(store.keyspace.size(0) == 0);
  CHECK(store.evictions.keys.empty());
  CHECK(store.keyspace.stats().expired.get() == 100);
}

TEST_CASE("random changes and evictions leave what a map holds") {
  for (uint32_t seed = 1; seed <= 6; seed++) {
    std::mt19937 random(seed);
    const auto order = static_cast<EvictionOrder>(1 + random() % 5);
    const bool only_expiring = order == EvictionOrder::kTtl || random() % 2 == 0;
    Store store(order, only_expiring);
    std::map<std::string, int64_t> model;  // key -> deadline
    int64_t now_ms = kNow;
    for (int i = 0; i < 60'000; i++) {
      const std::string key = name(static_cast<int>(random() % 8000));
      const uint32_t choice = random() % 16;
      if (choice < 8) {
        const int64_t expiry_ms = random() % 2 == 0 ? now_ms + 1 + random() % 5000 : kNoExpiry;
        store.set(key, expiry_ms);
        model[key] = expiry_ms;
      } else if (choice < 11) {
        const auto held = model.find(key);
        const bool alive =
            held != model.end() && (held->second == kNoExpiry || held->second >= now_ms);
        REQUIRE(store.get(key) == alive);
      } else if (choice < 12) {
        store.keyspace.set_now_ms(++now_ms);
      } else if (model.size() > 4000) {
        store.evictions.keys.clear();
        if (!store.evict() || store.evictions.keys.empty()) continue;
        const auto victim = model.find(store.evictions.keys.back());
        REQUIRE(victim != model.end());
        if (only_expiring) REQUIRE(victim->second != kNoExpiry);
        model.erase(victim);
      }
    }
    std::erase_if(
        model, [&](const auto& held) { return held.second != kNoExpiry && held.second < now_ms; });
    for (const auto& [key, expiry_ms] : model) REQUIRE(store.has(key));
    while (store.keyspace.upkeep().run(1'000'000)) {
    }
    store.keyspace.upkeep().remove_expired_keys(1'000'000);
    CHECK(store.keyspace.size(0) <= model.size() + 200);  // the wheel may be some ticks late
  }
}

}  // namespace cobnut
