#include "executor/background/background_work.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "executor/background/work_watch.h"
#include "executor/locks/shard_guard.h"
#include "executor/testing/test_executor.h"
#include "keyspace/sliced_walk.h"
#include "keyspace/upkeep.h"
#include "shard/lock_checks.h"

namespace cobnut::testing {
namespace {

constexpr int kKeys = 5000;

void put_keys(Server& server, const std::string& prefix, int count) {
  const auto put = [&] {
    for (int i = 0; i < count; i++) {
      const std::string name = prefix + std::to_string(i);
      const Key key(name);
      Keyspace& home = server.shards.of(key.position).keyspace;
      REQUIRE(home.put(0, key, home.edit(0, key), string_value("v"), kNoExpiry, Event::kSet) ==
              WriteResult::kOk);
    }
  };
  REQUIRE(try_with_shards(server, server.shards.all(), put));
}

TEST_CASE("background work: one task builds an index of all shards, while keys come") {
  Harness h;
  h.server.tracking.prepare();
  put_keys(h.server, "old:", kKeys);
  BackgroundWork work(h.server, 0, h.mailbox);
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
  while (work.on_timer(monotonic_clock_ms()) != INT64_MAX) {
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
  BackgroundWork work(h.server, 0, h.mailbox);
  std::set<uint32_t> served;
  work.add([&](const ShardSlice& slice) {
    served.insert(slice.shard.lock.id());
    return NextSlice::kIdle;
  });
  Intruder intruder(*h.server.shards[1]);
  for (int i = 0; i < 4; i++)  // a slow machine reaches one shard in a tick
    CHECK(work.on_timer(monotonic_clock_ms()) <= period_ms_of(NextSlice::kSoon));
  CHECK(served == std::set<uint32_t>{0, 2, 3});
  intruder.unlock();
  work.on_timer(monotonic_clock_ms());
  CHECK(served.contains(1));
}

TEST_CASE("background work: the slices of a tick make one visit, and hold no shard in between") {
  Harness h;
  h.server.tracking.prepare();
  put_keys(h.server, "old:", 20 * kKeys);
  REQUIRE(try_with_shards(h.server, h.server.shards.all(), [&] {
    for (Shard* shard : h.server.shards) shard->keyspace.flush_all();
  }));
  BackgroundWork work(h.server, 0, h.mailbox);
  std::multiset<uint32_t> served;
  work.add([&](const ShardSlice& slice) {
    served.insert(slice.shard.lock.id());
    return NextSlice::kIdle;
  });
  const auto tick = [&] {
    int64_t wait_ms = work.on_timer(monotonic_clock_ms());
    for (; work.has_visits_left(); wait_ms = work.continue_visits(monotonic_clock_ms()))
      CHECK(holds_no_shard());
    return wait_ms;
  };
  tick();
  CHECK(served == std::multiset<uint32_t>{0, 1, 2, 3});
  while (tick() != INT64_MAX) continue;
  for (Shard* shard : h.server.shards)
    with_shard(h.server, shard->lock.id(), [&] { CHECK(!shard->keyspace.upkeep().free_piece()); });
}

TEST_CASE("background work: a slice grows with the turns before it, and with the memory") {
  SlicePace pace;
  const auto slice_us = [&](int64_t turn_us, uint64_t used_mib) {
    pace.pause(0);
    return pace.begin_slice(turn_us, used_mib << 20) - turn_us;
  };
  CHECK(slice_us(10, 500) == SlicePace::kSliceUsMin);
  CHECK(slice_us(700, 500) == SlicePace::kSliceUsMin);
  for (int i = 0; i < 50; i++) slice_us(700, 500);
  CHECK(slice_us(700, 500) > 690);
  CHECK(slice_us(1'000'000, 500) == SlicePace::kSliceUsMax);
  for (int i = 0; i < 50; i++) slice_us(10, 500);
  CHECK(slice_us(10, 100) == SlicePace::kSliceUsMin);
  CHECK(slice_us(10, 108) == 1024);
  CHECK(slice_us(10, 132) == SlicePace::kSliceUsMax);
  CHECK(pace.begin_slice(9000, 0) == 9000 + SlicePace::kSliceUsMin);  // A sleep is no turn.
}

constexpr int64_t kHourMs = 3'600'000;

// Many shards, of which each has had its first slice.
struct IdleHarness : Harness {
  static constexpr size_t kShards = 256;
  IdleHarness() : Harness(kShards) {
    // Defragmentation has a deadline of its own, after a round without a gain.
    const Status changed = server.options.update([](Options& options) -> Status {
      options.activedefrag = false;
      return Ok{};
    });
    REQUIRE(changed.ok());
    server.tracking.prepare();
    work.add([this](const ShardSlice& slice) {
      served.insert(slice.shard.lock.id());
      return task(slice);
    });
    tick(1000);
    REQUIRE(served.size() == kShards);
  }
  // Returns the ms until the next one. A slow machine needs several calls for one tick.
  int64_t tick(int64_t after_ms) {
    served.clear();
    now_ms += after_ms;
    for (;;) {
      const int64_t wait_ms = work.on_timer(now_ms);
      if (wait_ms >= period_ms_of(NextSlice::kSoon)) return wait_ms;
    }
  }
  void hold_all() {
    try_with_shards(server, server.shards.all(), [] {});
  }
  void put(int64_t ttl_ms) {
    with_shard(server, home->lock.id(), [&] {
      const Key key(Bytes("key"));
      Keyspace& keys = home->keyspace;
      REQUIRE(keys.put(0, key, keys.edit(0, key), string_value("v"), keys.now_ms() + ttl_ms,
                       Event::kSet) == WriteResult::kOk);
    });
  }

  BackgroundWork work{server, 0, mailbox};
  ShardCron task = [](const ShardSlice&) { return NextSlice::kIdle; };
  Shard* const home = &shard_of("key");
  const std::set<uint32_t> only_home{home->lock.id()};
  int64_t now_ms = monotonic_clock_ms();
  std::set<uint32_t> served;
};

TEST_CASE("background work: a shard gets a slice after each holder, and none after a reader") {
  IdleHarness h;
  for (int i = 0; i < 3; i++) {
    CHECK(h.tick(kHourMs) == INT64_MAX);
    CHECK(h.served.empty());
    Intruder(*h.home, LockMode::kShared).unlock();
    CHECK(!h.work.schedule.has_new_work());
    Intruder(*h.home).unlock();
    CHECK(h.work.schedule.has_new_work());
    h.tick(100);
    CHECK(h.served == h.only_home);
  }
}

TEST_CASE("background work: a job that queues during a slice is followed by another slice") {
  struct Nothing final : ShardJob {
    void run_locked(ShardLock&, Mailbox&) override {}
  } job;
  IdleHarness h;
  bool has_pushed = false;
  h.task = [&](const ShardSlice& slice) {
    if (!std::exchange(has_pushed, true)) slice.shard.lock.push(&job, h.mailbox);
    return NextSlice::kIdle;
  };
  Intruder(*h.home).unlock();
  CHECK(h.tick(100) == period_ms_of(NextSlice::kLater));
  CHECK(h.tick(100) == INT64_MAX);
  CHECK(h.served == h.only_home);
}

TEST_CASE("background work: a task that waits gets slices until it is done") {
  IdleHarness h;
  int left = 3;
  h.task = [&](const ShardSlice&) { return later_if(--left > 0); };
  Intruder(*h.home).unlock();
  while (h.tick(100) != INT64_MAX) continue;
  CHECK(left == 0);
}

TEST_CASE("background work: it sleeps until the first expiry") {
  IdleHarness h;
  h.put(24 * kHourMs);
  h.tick(100);
  const int64_t wait_ms = h.tick(100);
  CHECK(wait_ms > 23 * kHourMs);
  CHECK(wait_ms < 25 * kHourMs);
  h.tick(wait_ms - 1);
  CHECK(h.served.empty());
  h.tick(1);
  CHECK(h.served == h.only_home);
}

TEST_CASE("background work: expiry that is held needs no tick until it goes on") {
  IdleHarness h;
  const auto hold = [&](bool holds) {
    with_shard(h.server, h.home->lock.id(),
               [&] { h.home->keyspace.leave_expiry_to_master(holds); });
  };
  hold(true);
  h.put(1);
  CHECK(h.tick(100) == INT64_MAX);
  hold(false);
  while (h.tick(100) != INT64_MAX) continue;
  CHECK(h.home->keyspace.stats().expired.get() == 1);
}

TEST_CASE("background work: busy shards get slices in turn, and expiry does not wait for that") {
  constexpr size_t kEach = ShardSchedule::kRoutinePerSecond / 40;
  IdleHarness h;
  h.put(24 * kHourMs);
  h.hold_all();
  h.tick(0);  // uses the credit up
  std::set<uint32_t> in_turn;
  for (size_t i = 0; i < IdleHarness::kShards / kEach; i++) {
    h.hold_all();
    h.tick(25);
    CHECK(h.served.size() == kEach);
    in_turn.merge(h.served);
  }
  CHECK(in_turn.size() == IdleHarness::kShards);
  h.put(kHourMs);
  h.tick(0);
  CHECK(h.served.empty());
  CHECK(h.work.schedule.due_ms() < wall_clock_ms() + 2 * kHourMs);
}

TEST_CASE("background work: the watch reports each change of the options or of a version once") {
  using Need = WorkWatch::Need;
  IdleHarness h;
  WorkWatch watch;
  uint64_t version = 0;
  watch.add([&] { return version; });
  while (watch.look(h.server) != Need::kNothing) continue;
  version++;
  CHECK(watch.look(h.server) == Need::kTick);
  REQUIRE(h.server.options.update([](Options&) -> Status { return Ok{}; }).ok());
  CHECK(watch.look(h.server) == Need::kAllShards);
  CHECK(watch.look(h.server) == Need::kNothing);
  h.work.schedule.ask_for_all_shards();
  h.tick(100);
  CHECK(h.served.size() == IdleHarness::kShards);
}

TEST_CASE("background work: while all shards are held for long, only some get a job") {
  IdleHarness h;
  const auto with_job = [&] {
    return std::ranges::count_if(h.server.shards,
                                 [](const Shard* shard) { return shard->lock.has_queued_work(); });
  };
  REQUIRE(try_lock_shards(h.server, h.server.shards.all()));
  while (with_job() < 64) h.work.on_timer(h.now_ms += 1000);
  for (int i = 0; i < 10; i++) h.work.on_timer(h.now_ms += 1000);
  CHECK(with_job() == 64);
  unlock_shards(h.server, h.server.shards.all(), &h.mailbox);
}

}  // namespace
}  // namespace cobnut::testing
