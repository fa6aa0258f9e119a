#include "keyspace/defrag/defrag.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "keyspace/expiry/cells.h"
#include "keyspace/keyspace.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/collection.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

constexpr int64_t kNow = 1'700'000'000'000;
constexpr int64_t kForever = 1'000'000'000;  // us

// A collection of one element, which tells whether it is the right one.
class Counted final : public Collection {
 public:
  Counted(CollectionHeap& heap, int its_number, int64_t deadline_ms)
      : Collection(heap, sizeof(Counted)), number(its_number), deadline_ms_(deadline_ms) {}
  size_t elements() const override { return there_; }
  bool free_some(size_t) override { return there_ = false; }
  Collection* copy(CollectionHeap& to) const override {
    return new Counted(to, number, deadline_ms_);
  }
  int64_t next_expiry_ms() const override { return there_ ? deadline_ms_ : INT64_MAX; }
  size_t reap(int64_t now_ms, size_t, const Reaped&) override {
    if (!there_ || now_ms <= deadline_ms_) return 0;
    there_ = false;
    return 1;
  }
  const int number;

 private:
  int64_t deadline_ms_;
  bool there_ = true;
};

struct Shard {
  PagePool pages;
  Keyspace keyspace;

  explicit Shard(AllocatorKind allocator = AllocatorKind::kPooled)
      : keyspace(0, kSlots, 1, pages, large_allocator(allocator), kNow) {}

  static std::string name(int i) { return "key:" + std::to_string(i); }
  static std::string text(int i) {
    return std::string(static_cast<size_t>(i % 150), 'v') + name(i);
  }

  void set(int i, int64_t expiry_ms = kNoExpiry) {
    const std::string key = name(i), value = text(i);
    const Key k(key);
    REQUIRE(keyspace.put(0, k, keyspace.edit(0, k), string_value(value), expiry_ms, Event::kSet) ==
            WriteResult::kOk);
  }
  void set_collection(int i, int64_t deadline_ms) {
    const std::string key = name(i);
    const Key k(key);
    const Value value{.type = Type::kHash,
                      .encoding = Encoding::kHashtable,
                      .collection = new Counted(keyspace.heap(), i, deadline_ms)};
    REQUIRE(keyspace.put(0, k, keyspace.edit(0, k), value, kNoExpiry, Event::kHset) ==
            WriteResult::kOk);
  }
  void remove(int i) {
    const std::string key = name(i);
    const Key k(key);
    keyspace.remove(0, k, keyspace.edit(0, k), Event::kDel);
  }
  // Removes nine keys in ten.
  void thin_out(int keys) {
    for (int i = 0; i < keys; i++) set(i);
    for (int i = 0; i < keys; i++) {
      if (i % 10 != 0) remove(i);
    }
  }
  void check(int i) {
    const std::string key = name(i);
    const Found found = keyspace.find(0, Key(key));
    REQUIRE(found);
    REQUIRE(found->key() == key);
    if (found->collection() != nullptr) {
      REQUIRE(static_cast<const Counted*>(found->collection())->number == i);
    } else {
      REQUIRE(found->bytes() == text(i));
    }
  }
  double held_for_each_byte() const {
    return static_cast<double>(keyspace.pool().committed_bytes()) /
           static_cast<double>(keyspace.pool().used_bytes());
  }
};

}  // namespace

TEST_CASE("after most keys are deleted, the others move together") {
  constexpr int kKeys = 100'000;
  Shard s;
  s.thin_out(kKeys);
  const size_t used = s.keyspace.used_bytes() - s.keyspace.metadata_bytes();
  CHECK(s.held_for_each_byte() > 3);
  CHECK(!s.keyspace.upkeep().defragment({}, kForever));
  CHECK(s.held_for_each_byte() < 1.2);
  CHECK(s.keyspace.used_bytes() - s.keyspace.metadata_bytes() == used);
  for (int i = 0; i < kKeys; i += 10) s.check(i);

  const uint64_t moved = s.keyspace.upkeep().defrag_counts().moved.get();
  CHECK(moved > 0);
  CHECK(!s.keyspace.upkeep().defragment({}, kForever));  // nothing is moved in vain
  CHECK(s.keyspace.upkeep().defrag_counts().moved.get() == moved);
}

TEST_CASE("deletes between the slices do not end defragmentation too early") {
  constexpr int kKeys = 100'000;
  for (const int deletes_per_slice : {10, 100, 1000, 5000}) {
    Shard s;
    for (int i = 0; i < kKeys; i++) s.set(i);
    for (int i = 0, deleted = 0; i < kKeys; i++) {
      const int key = static_cast<int>(int64_t{i} * 7919 % kKeys);
      if (key % 10 == 0) continue;
      s.remove(key);
      if (++deleted % deletes_per_slice == 0)
        s.keyspace.upkeep().defragment({.lower_percent = 10}, 1);
    }
    CHECK(!s.keyspace.upkeep().defragment({.lower_percent = 10}, kForever));
    CHECK(s.held_for_each_byte() < 1.25);
  }
}

TEST_CASE("a round that misses keys, since deletes come while it runs, is not the last") {
  constexpr int kKeys = 60'000;
  for (int slices = 50; slices < 1000; slices += 50) {
    Shard s;
    for (int i = 0; i < kKeys; i++) s.set(i);
    for (int i = 0; i < kKeys; i++) {
      if (i % 10 > 1) s.remove(i);
    }
    for (int i = 0; i < slices; i++) s.keyspace.upkeep().defragment({}, 1);
    for (int i = 1; i < kKeys; i += 10) s.remove(i);
    CHECK(!s.keyspace.upkeep().defragment({}, kForever));
    CHECK(s.held_for_each_byte() < 1.4);
  }
}

TEST_CASE("a round that misses keys, since the table shrinks meanwhile, is not the last") {
  constexpr int kKeys = 24'000;
  for (const uint64_t moved : {300u, 1000u, 3000u}) {
    Shard s;
    for (int i = 0; i < kKeys; i++) s.set(i);
    for (int i = 0; i < kKeys; i += 2) s.remove(i);
    while (s.keyspace.upkeep().defrag_counts().moved.get() < moved)
      REQUIRE(s.keyspace.upkeep().defragment({}, 1));
    s.keyspace.upkeep().run(kForever);
    CHECK(!s.keyspace.upkeep().defragment({}, kForever));
    CHECK(s.held_for_each_byte() < 1.4);
  }
}

TEST_CASE("limits say when a round is worth it, and it can be given up") {
  Shard s;
  s.thin_out(50'000);
  const size_t held = s.keyspace.pool().committed_bytes();
  CHECK(!s.keyspace.upkeep().defragment({.on = false}, kForever));
  CHECK(!s.keyspace.upkeep().defragment({.ignore_bytes = held}, kForever));
  CHECK(!s.keyspace.upkeep().defragment({.lower_percent = 2000}, kForever));
  CHECK(s.keyspace.upkeep().defrag_counts().moved.get() == 0);
  for (int i = 0; i < 100'000 && s.keyspace.upkeep().defrag_counts().moved.get() == 0; i++)
    CHECK(s.keyspace.upkeep().defragment({}, 1));
  CHECK(!s.keyspace.upkeep().defragment({.on = false}, kForever));
  for (int i = 0; i < 50'000; i += 10) s.check(i);
  s.thin_out(50'000);  // spans that were retired are in use again
  CHECK(s.keyspace.pool().committed_bytes() <= held + held / 20);
}

TEST_CASE("entries of the ordinary allocator stay where they are") {
  Shard s(AllocatorKind::kStandard);
  s.thin_out(20'000);
  CHECK(!s.keyspace.upkeep().defragment({}, kForever));
  CHECK(s.keyspace.upkeep().defrag_counts().moved.get() == 0);
  CHECK(s.pages.mapped_bytes() - s.pages.free_bytes() < 1 << 20);  // tables
  for (int i = 0; i < 20'000; i += 10) s.check(i);
}

TEST_CASE("collections and deadlines of keys and members survive moves") {
  constexpr int kKeys = 20'000;
  std::mt19937 random(1);
  Shard s;
  for (int round = 0; round < 4; round++) {
    for (int i = 0; i < kKeys; i++) {
      if (i % 3 == 0) {
        s.set_collection(i, i % 2 == 0 ? INT64_MAX : s.keyspace.now_ms() + 100 + i);
      } else {
        s.set(i, i % 2 == 0 ? kNoExpiry : s.keyspace.now_ms() + 100 + i);
      }
    }
    std::vector<bool> there(kKeys, true);
    for (int i = 0; i < kKeys; i++) {
      if (random() % 4 == 0) continue;
      s.remove(i);
      there[static_cast<size_t>(i)] = false;
    }
    CHECK(!s.keyspace.upkeep().defragment({}, kForever));
    CHECK(s.held_for_each_byte() < 1.4);
    const int64_t begin_ms = s.keyspace.now_ms();
    s.keyspace.set_now_ms(begin_ms + 100 + kKeys / 2);
    while (s.keyspace.upkeep().run(kForever)) {
    }
    s.keyspace.upkeep().defragment({}, kForever);
    for (int i = 0; i < kKeys; i++) {
      const int64_t overdue_ms = i % 2 == 0 ? 0 : s.keyspace.now_ms() - (begin_ms + 100 + i);
      const bool expired = overdue_ms > 0;
      if (there[static_cast<size_t>(i)] && !expired) s.check(i);
      const std::string key = Shard::name(i);
      // A collection stays until the wheel's tick is over.
      const int64_t stays_ms = i % 3 == 0 ? kExpiryTickMs : 0;
      if (overdue_ms > stays_ms) REQUIRE(!s.keyspace.peek(0, Key(key)));
    }
  }
  CHECK(s.keyspace.upkeep().defrag_counts().moved.get() > 0);
  // Everything with a deadline goes by itself, as the armed ticks have moved too.
  s.keyspace.set_now_ms(s.keyspace.now_ms() + 10 * kKeys);
  while (s.keyspace.upkeep().run(kForever)) {
  }
  CHECK(s.keyspace.expiring_size(0) == 0);
  for (int i = 1; i < kKeys; i += 2) {
    const std::string key = Shard::name(i);
    REQUIRE(!s.keyspace.peek(0, Key(key)));
  }
}

}  // namespace cobnut
