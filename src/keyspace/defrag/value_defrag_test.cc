#include "keyspace/defrag/value_defrag.h"

#include <doctest/doctest.h>

#include <string>

#include "keyspace/keyspace.h"
#include "keyspace/upkeep.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

constexpr int64_t kNow = 1'700'000'000'000;
constexpr int64_t kForever = 1'000'000'000;  // us
constexpr int kKeys = 8000;

struct LongStrings {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 1, pages, large_allocator(AllocatorKind::kPooled), kNow};

  static std::string text(int i) { return std::string(3000, 'v') + std::to_string(i); }
  // Blocks of this size share their pages with their neighbours. One of four keys stays.
  LongStrings() {
    for (int i = 0; i < kKeys; i++) {
      const std::string name = std::to_string(i), value = text(i);
      REQUIRE(keyspace.put(0, Key(name), {}, string_value(value), kNoExpiry, Event::kSet) ==
              WriteResult::kOk);
    }
    for (int i = 0; i < kKeys; i++) {
      const std::string name = std::to_string(i);
      if (i % 4 != 0) keyspace.remove(0, Key(name), keyspace.edit(0, Key(name)), Event::kDel);
    }
  }
  void check() {
    for (int i = 0; i < kKeys; i += 4) {
      const std::string name = std::to_string(i);
      REQUIRE(keyspace.find(0, Key(name))->bytes() == text(i));
    }
  }
};

}  // namespace

TEST_CASE("long strings whose neighbours are gone move together") {
  LongStrings s;
  const size_t before = heap_stats().active;
  if (before == 0) return;  // the heap of a sanitizer
  const size_t used = s.keyspace.entry_bytes();
  CHECK(!s.keyspace.upkeep().defragment({.heap_gaps = heap_gaps().bytes}, kForever));
  CHECK(before - heap_stats().active > kKeys / 4 * 3000);  // nearly a page for each key
  CHECK(s.keyspace.entry_bytes() == used);
  s.check();
}

TEST_CASE("long strings stay while the heap has few gaps, and where nothing may move") {
  LongStrings s;
  const size_t before = heap_stats().active;
  CHECK(!s.keyspace.upkeep().defragment({}, kForever));
  CHECK(!s.keyspace.upkeep().defragment({.on = false, .heap_gaps = 1 << 30}, kForever));
  CHECK(!s.keyspace.upkeep().defragment({.ignore_bytes = 1 << 30, .heap_gaps = 1 << 30}, kForever));
  CHECK(heap_stats().active + (1 << 20) >= before);
  s.check();
}

TEST_CASE("after a round without a gain, defragmentation backs off until the keys change") {
  constexpr DefragLimits kThin{.heap_gaps = 1 << 30};
  LongStrings s;
  Upkeep& upkeep = s.keyspace.upkeep();
  const auto tries_after_an_hour = [&] {
    CHECK(!upkeep.defragment(kThin, kForever));
    s.keyspace.set_now_ms(s.keyspace.now_ms() + 3'600'000);
    return upkeep.defragment(kThin, 0);
  };
  CHECK(tries_after_an_hour());
  CHECK(!tries_after_an_hour());
  for (int i = 0; i < 2000; i++) REQUIRE(!upkeep.defragment(kThin, 0));
  CHECK(upkeep.watch_deadlines(nullptr) == INT64_MAX);
  REQUIRE(s.keyspace.put(0, Key(Bytes("new")), {}, string_value("v"), kNoExpiry, Event::kSet) ==
          WriteResult::kOk);
  CHECK(tries_after_an_hour());
}

}  // namespace cobnut
