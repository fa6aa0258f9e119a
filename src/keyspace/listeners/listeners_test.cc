// The tables of watching and of waiting clients do no work for each client that they can avoid.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "keyspace/listeners/waits.h"
#include "keyspace/listeners/watches.h"
#include "memory/large.h"
#include "memory/pages.h"

namespace cobnut {
namespace {

struct ListenedKeys {
  PagePool pages;
  Keyspace keyspace{0, kSlots, 16, pages, large_allocator(AllocatorKind::kPooled), 1'000'000};
  WatchTable watches{keyspace};
  WaitTable waits{keyspace};

  void set(const Key& key) {
    REQUIRE(keyspace.put(0, key, keyspace.edit(0, key), string_value("1"), kNoExpiry,
                         Event::kSet) == WriteResult::kOk);
  }
  // The client with this number waits to move an element. All keys are in shard 0.
  void wait_to_move(uint64_t number, Bytes source, Bytes target) {
    waits.add(0, Key(source), {number, 0},
              {.wait = nullptr, .target = WaitTable::Target{0, key_position(target)}});
  }
};

TEST_CASE_FIXTURE(ListenedKeys, "watches: only the first change of a key sets a mark") {
  const Key key("key");
  const WatchMark early = std::make_shared<std::atomic<bool>>(false);
  const WatchMark late = std::make_shared<std::atomic<bool>>(false);
  CHECK(watches.add(0, key, early));
  CHECK_FALSE(watches.add(0, key, early));
  set(key);
  CHECK(early->exchange(false));
  CHECK_FALSE(watches.add(0, key, early));
  CHECK(watches.add(0, key, late));
  CHECK_FALSE(late->load());
  set(key);
  CHECK(late->load());
  CHECK_FALSE(early->load());
  CHECK(watches.size() == 2);
  watches.remove(0, key, early);
  watches.remove(0, key, late);
  CHECK(watches.size() == 0);
}

TEST_CASE_FIXTURE(ListenedKeys, "waits: targets are summed up by slot and by shard") {
  constexpr uint64_t kWorkers = 100;
  wait_to_move(1, "{app}:wait", "{app}:active");
  CHECK_FALSE(waits.any_cross_slot_moves());
  waits.remove(0, Key("{app}:wait"), {1, 0});
  for (uint64_t i = 0; i < kWorkers; i++) wait_to_move(i, "jobs", "active:" + std::to_string(i));
  const WaitTable::TargetsByShard& by_shard =
      waits.targets_by_slot().at(slot_of(key_position("jobs")));
  REQUIRE(by_shard.size() == 1);
  const WaitTable::TargetKeys& targets = by_shard.at(0);
  CHECK(targets.waiter_counts.size() == kWorkers);
  CHECK(waits.sources_among(targets).empty());

  // A target becomes a source, and then a source becomes a target.
  wait_to_move(kWorkers, "active:7", "done");
  CHECK(waits.sources_among(targets) == std::vector<Position>{key_position("active:7")});
  waits.remove(0, Key("active:7"), {kWorkers, 0});
  wait_to_move(kWorkers, "retry", "done");
  CHECK(waits.sources_among(targets).empty());
  wait_to_move(kWorkers + 1, "jobs", "retry");
  CHECK(waits.sources_among(targets) == std::vector<Position>{key_position("retry")});

  waits.remove(0, Key("retry"), {kWorkers, 0});
  for (uint64_t i = 0; i <= kWorkers + 1; i++) waits.remove(0, Key("jobs"), {i, 0});
  CHECK(waits.empty());
  CHECK_FALSE(waits.any_cross_slot_moves());
}

}  // namespace
}  // namespace cobnut
