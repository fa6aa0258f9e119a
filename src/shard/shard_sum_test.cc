#include "shard/shard_sum.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

#include "memory/large.h"
#include "memory/pages.h"
#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

struct SummedShards {
  static constexpr size_t kGroup = ShardVersions::kGroupShards;
  struct Hits {
    uint64_t count = 0;
  };

  SummedShards() {
    shards.build(4 * kGroup, {1, pages, large_allocator(AllocatorKind::kPooled), budget, 0});
  }
  auto adder() {
    return [this](const Shard& shard, Hits& hits) {
      reads++;
      hits.count += shard.keyspace.stats().hits.get();
    };
  }
  uint64_t get() { return sum.get(versions, adder()).count; }
  std::optional<Hits> exact() { return sum.exact(versions, adder()); }
  size_t take_reads() { return std::exchange(reads, 0); }
  ShardLock& lock(size_t index) const { return shards[index]->lock; }
  void hit(size_t index) const { shards[index]->keyspace.stats().hits.add(); }

  PagePool pages;
  MemoryBudget budget;
  ShardMap shards;
  ShardVersions versions{shards};
  ShardSum<Hits> sum;
  size_t reads = 0;
  TestLoop loop;
};

TEST_CASE("a sum reads only the groups in which a shard was held exclusively") {
  SummedShards s;
  CHECK(s.get() == 0);
  CHECK(s.take_reads() == s.shards.size());
  REQUIRE(s.lock(20).try_lock_shared());
  CHECK(s.exact().has_value());
  CHECK(s.take_reads() == 0);

  REQUIRE(s.lock(20).try_upgrade());
  s.hit(20);
  s.lock(20).unlock(s.loop);
  CHECK(s.get() == 1);
  CHECK(s.get() == 1);
  CHECK(s.take_reads() == SummedShards::kGroup);

  s.hit(63);
  s.versions.raise_all();
  CHECK(s.get() == 2);
}

TEST_CASE("a sum follows a shard for as long as it is held") {
  SummedShards s;
  REQUIRE(s.lock(40).try_lock());
  CHECK(!s.exact().has_value());
  s.hit(40);
  CHECK(s.get() == 1);
  s.hit(40);
  s.lock(40).unlock(s.loop);
  CHECK(s.get() == 2);
  CHECK(s.exact().has_value());
}

TEST_CASE("a sum shows each finished change of another thread, and an exact one no half change") {
  constexpr uint64_t kChanges = 5000;
  SummedShards s;
  std::atomic<uint64_t> finished{0};
  std::thread writer([&] {
    for (uint64_t i = 1; i <= kChanges; i++) {
      const size_t pair[] = {i % 32, 63 - i % 29};
      for (const size_t index : pair) {
        ASSERT(s.lock(index).try_lock());
        s.hit(index);
      }
      finished.store(i);  // a reply may leave before the shards are unlocked (I16)
      for (const size_t index : pair) s.lock(index).unlock(s.loop);
      for (uint64_t pause = 0; pause < i % 200; pause++) spin_pause();
    }
  });
  size_t stale = 0, torn = 0;
  for (uint64_t before = 0; before < kChanges;) {
    before = finished.load();
    stale += s.get() < 2 * before;
    if (const auto exact = s.exact()) torn += exact->count % 2;
  }
  writer.join();
  CHECK(stale == 0);
  CHECK(torn == 0);
  CHECK(s.get() == 2 * kChanges);
}

}  // namespace
}  // namespace cobnut
