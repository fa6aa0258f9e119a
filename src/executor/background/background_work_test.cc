#include "executor/background/background_work.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "executor/held_shards.h"
#include "executor/testing.h"
#include "keyspace/sliced_walk.h"

namespace cobnut::testing {
namespace {

constexpr int kKeys = 5000;

void put_keys(Server& server, const std::string& prefix, int count) {
  const HeldShards held(server, server.shards.all(), nullptr);
  REQUIRE(held.entered());
  for (int i = 0; i < count; i++) {
    const std::string name = prefix + std::to_string(i);
    const Key key(name);
    Keyspace& home = server.shards.of(key.position).keyspace;
    REQUIRE(home.put(0, key, home.edit(0, key), string_value("v"), kNoExpiry, Event::kSet) ==
            Written::kOk);
  }
}

TEST_CASE("background work: one task builds an index of all shards, while keys come") {
  Harness h;
  h.server.tracking.prepare();
  put_keys(h.server, "old:", kKeys);
  BackgroundWork work(h.server, 0, h.port);
  std::map<const Shard*, SlicedWalk> walks;
  std::multiset<std::string> index;
  work.add([&](const ShardSlice& slice) {
    CHECK(slice.shard.lock.held_by_this_thread());
    SlicedWalk& walk =
        walks.try_emplace(&slice.shard, slice.shard.keyspace, SlicedWalk::Expired::kSkipped)
            .first->second;
    return overdue_if(walk.step([&](Found found) {
      if (found->key().starts_with("old:")) index.emplace(found->key());
    }));
  });
  int ticks = 0;
  while (work.on_timer(monotonic_clock_ms()) != NextSlice::kIdle) {
    if (ticks < 3) put_keys(h.server, "new" + std::to_string(ticks) + ":", kKeys);
    ticks++;
  }
  CHECK(ticks > 1);
  CHECK(index.size() == kKeys);
  CHECK(std::set(index.begin(), index.end()).size() == kKeys);
}

TEST_CASE("background work: a busy shard is passed over, and gets its turn soon") {
  Harness h;
  h.server.tracking.prepare();
  BackgroundWork work(h.server, 0, h.port);
  std::set<uint32_t> served;
  work.add([&](const ShardSlice& slice) {
    served.insert(slice.shard.lock.id());
    return NextSlice::kIdle;
  });
  Intruder intruder(*h.server.shards[1]);
  CHECK(work.on_timer(monotonic_clock_ms()) <= NextSlice::kSoon);
  CHECK(served == std::set<uint32_t>{0, 2, 3});
  intruder.leave();
  work.on_timer(monotonic_clock_ms());
  CHECK(served.contains(1));
}

}  // namespace
}  // namespace cobnut::testing
