// What keys that are gone leave behind: nothing that grows.
#include <doctest/doctest.h>

#include <string>

#include "keyspace/keyspace.h"
#include "keyspace/upkeep.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

constexpr int64_t kNow = 1'700'000'000'000;
constexpr int64_t kMonthMs = 30LL * 24 * 3600 * 1000;
constexpr int kKeys = 5000;

struct Store {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 500, pages, large_allocator(AllocatorKind::kPooled), kNow};
  int64_t now_ms = kNow;

  Store() { keyspace.set_now_ms(now_ms); }
  void set(const std::string& name, int64_t expiry_ms, int db = 0) {
    const Key key(name);
    REQUIRE(keyspace.put(db, key, keyspace.edit(db, key), string_value("x"), expiry_ms,
                         Event::kSet) == WriteResult::kOk);
  }
  void run_background() {
    while (keyspace.upkeep().run(1000)) {
    }
  }
  void pass(int64_t ms) {
    now_ms += ms;
    keyspace.set_now_ms(now_ms);
    run_background();
  }
};

}  // namespace

TEST_CASE("keys with a short time to live leave nothing among those with a long one") {
  Store store;
  for (int i = 0; i < kKeys; i++) store.set("long " + std::to_string(i), kNow + kMonthMs);
  const auto live_shortly = [&] {
    for (int i = 0; i < kKeys; i++) store.set("short " + std::to_string(i), store.now_ms + 50);
    store.pass(100);
    CHECK(store.keyspace.size(0) == kKeys);
  };
  live_shortly();
  const size_t before = store.keyspace.metadata_bytes();
  for (int round = 0; round < 50; round++) live_shortly();
  CHECK(store.keyspace.metadata_bytes() < before * 3 / 2);
  store.pass(kMonthMs);
  CHECK(store.keyspace.size(0) == 0);
}

TEST_CASE("the wheel becomes idle, however far away the deadlines are") {
  for (const int64_t months : {24, 36, 1200}) {
    CAPTURE(months);
    Store store;
    for (int i = 0; i < kKeys; i++) store.set("far " + std::to_string(i), kNow + months * kMonthMs);
    for (int round = 0; round < 20; round++) {
      for (int i = 0; i < kKeys; i++) store.set("short " + std::to_string(i), store.now_ms + 50);
      store.pass(100);
    }
    store.pass(1000);
    CHECK(store.keyspace.upkeep().next_expiry_ms() > store.now_ms);
    store.pass(1000);
    CHECK(store.keyspace.upkeep().next_expiry_ms() > store.now_ms);
    CHECK(store.keyspace.size(0) == kKeys);
  }
}

TEST_CASE("a database without keys takes no memory, however often it was used") {
  Store store;
  const size_t before = store.keyspace.used_bytes();
  for (const bool flushes : {false, true}) {
    for (int db = 0; db < 500; db++) {
      for (int i = 0; i < 10; i++) store.set(std::to_string(i), kNow + kMonthMs, db);
      if (flushes) {
        store.keyspace.flush(db);
      } else {
        std::string key;
        while (store.keyspace.reader(db).random_key(7, &key))
          store.keyspace.remove(db, Key(key), store.keyspace.peek(db, Key(key)), Event::kDel);
      }
      store.run_background();
    }
    CHECK(store.keyspace.used_bytes() < before + 100'000);
  }
}

}  // namespace cobnut
