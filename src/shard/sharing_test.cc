// Readers, waiting in order, and the script lock, step by step.
#include <doctest/doctest.h>

#include <atomic>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "shard/late_lock.h"
#include "shard/ordered_lock.h"
#include "shard/sequencer.h"
#include "shard/shard_lock.h"
#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

constexpr int64_t kEndlessUs = INT64_MAX;

struct CountedJob : ShardJob {
  int runs = 0;
  void run_locked(ShardLock& lock, Mailbox&) override {
    CHECK((lock.held() && !lock.has_readers()));
    runs++;
  }
};

struct CountedMulti : MultiShardJob {
  explicit CountedMulti(std::vector<ShardLock*> wanted) { locks = std::move(wanted); }
  std::function<void()> body = [] {};
  int runs = 0;
  void execute(Mailbox&) override { runs++, body(); }
  void finished(Mailbox&) override {}
};

struct CountedWaiter : ScriptLockWaiter {
  int calls = 0;
  void on_script_lock_free() override { calls++; }
};

void yield_until(const std::function<bool()>& is_so) {
  while (!is_so()) std::this_thread::yield();
}

// ---- readers

TEST_CASE("readers: they share a shard, and exclude a holder") {
  TestLoop me;
  ShardLock lock(0);
  REQUIRE(lock.try_lock_shared());
  REQUIRE(lock.try_lock_shared());
  CHECK(!lock.try_lock());
  CHECK(!lock.try_upgrade());
  lock.unlock_shared(me);
  REQUIRE(lock.try_upgrade());
  CHECK(lock.held_by_this_thread());
  CHECK(!lock.try_lock_shared());
  lock.unlock(me);
  CHECK(lock.word() == 0);
  CHECK(LockCount::of_this_thread() == 0);
}

TEST_CASE("readers: queued work keeps new ones out, and the last one runs it") {
  TestLoop first, last, other;
  ShardLock lock(0);
  CountedJob job;
  CountedMulti multi({&lock});
  REQUIRE((lock.try_lock_shared() && lock.try_lock_shared()));
  SUBCASE("a command") { lock.push(&job, other); }
  SUBCASE("a job in the grant queue") { submit(&multi, other); }
  CHECK(!lock.try_lock_shared());
  lock.unlock_shared(first);
  CHECK((first.idle() && other.idle()));
  CHECK(job.runs + multi.runs == 0);
  lock.unlock_shared(last);
  last.turn_until_idle();
  CHECK(job.runs + multi.runs == 1);
  CHECK(lock.word() == 0);
}

TEST_CASE("readers: a waiting writer keeps new ones out, and gets the shard after the last") {
  TestLoop me, its_loop;
  ShardLock lock(0);
  REQUIRE(lock.try_lock_shared());
  std::thread writer([&] {
    ShardLock* const locks[] = {&lock};
    SpinBackoff backoff(kEndlessUs);
    CHECK(lock_in_order(locks, LockMode::kExclusive, its_loop, backoff) == LockResult::kLocked);
    lock.unlock(its_loop);
  });
  yield_until([&] { return !lock.admits(LockMode::kShared); });
  CHECK(!lock.try_lock_shared());
  lock.unlock_shared(me);
  writer.join();
  CHECK(lock.word() == 0);
}

TEST_CASE("readers: a writer that gives up takes its mark back") {
  TestLoop me;
  ShardLock lock(0);
  REQUIRE(lock.try_lock_shared());
  std::thread([&] {
    ShardLock* const locks[] = {&lock};
    SpinBackoff backoff;
    CHECK(lock_in_order(locks, LockMode::kExclusive, me, backoff) == LockResult::kTimedOut);
  }).join();
  CHECK(lock.word() == ShardLock::kReader);
  lock.unlock_shared(me);
}

TEST_CASE("readers: background work comes next, even if a command queues meanwhile") {
  TestLoop me, helper;
  ShardLock lock(0);
  CountedJob job;
  REQUIRE(lock.try_lock_shared());
  std::thread background([&] {
    CHECK(lock_after_readers(lock));
    CHECK((!lock.has_readers() && job.runs == 0));
    lock.unlock_to(helper);
  });
  yield_until([&] { return lock.held(); });
  CHECK(!lock.try_lock_shared());
  CHECK(!lock.try_upgrade());
  lock.push(&job, me);
  lock.unlock_shared(me);
  background.join();
  helper.turn_until_idle();
  CHECK(job.runs == 1);
  CHECK(lock.word() == 0);
}

// ---- waiting in order

// A loop on another thread waits for `high`, which the test holds, and keeps `low` meanwhile.
struct Waiter {
  Waiter() {
    REQUIRE(high.try_lock());
    thread = std::thread([this] {
      ShardLock* const locks[] = {&low, &high};
      SpinBackoff backoff(kEndlessUs);
      end = lock_in_order(locks, LockMode::kExclusive, its_loop, backoff);
      if (end == LockResult::kLocked) unlock_all(locks, its_loop);
    });
    yield_until([this] { return low.held(); });
  }

  TestLoop me, its_loop;
  ShardLock low{0}, high{1};
  LockResult end = LockResult::kTimedOut;
  std::thread thread;
};

TEST_CASE_FIXTURE(Waiter, "order: work at the busy shard is no reason to give up") {
  CountedJob job;
  high.push(&job, me);
  high.unlock(me);
  thread.join();
  CHECK(end == LockResult::kLocked);
  CHECK(job.runs == 1);
}

TEST_CASE_FIXTURE(Waiter, "order: a waiter gives a shard to a script that holds the awaited one") {
  LateLock* const entry = LateLock::ask(low, me);
  yield_until([&] { return entry->take(); });
  high.unlock(me);
  low.unlock(me);
  thread.join();
  CHECK(end == LockResult::kLocked);
  CHECK((low.word() | high.word()) == 0);
}

TEST_CASE_FIXTURE(Waiter, "order: work for its loop interrupts a waiter, which leaves all") {
  its_loop.post_call([] {});
  thread.join();
  CHECK(end == LockResult::kInterrupted);
  CHECK(low.word() == 0);
  high.unlock(me);
  its_loop.turn();
}

// ---- the script lock

TEST_CASE("script lock: jobs over several shards wait for a script, in order; others do not") {
  TestLoop me;
  ShardLock a(0), b(1);
  CountedWaiter taker;
  CountedMulti first({&a, &b}), second({&a, &b}), of_one({&a}), of_script({&a, &b});
  second.body = [&] { CHECK(first.runs == 1); };
  of_script.has_script_lock = true;
  REQUIRE(sequencer().try_lock_scripts(taker));
  submit(&first, me);
  submit(&second, me);
  CHECK((a.word() | b.word()) == 0);
  submit(&of_one, me);
  submit(&of_script, me);
  me.turn_until_idle();
  CHECK(std::vector{first.runs, of_one.runs, of_script.runs} == std::vector{0, 1, 1});
  sequencer().unlock_scripts(me);
  me.turn_until_idle();
  CHECK(second.runs == 1);
}

TEST_CASE("script lock: scripts and jobs take turns") {
  TestLoop me;
  ShardLock a(0), b(1);
  CountedWaiter taker;
  CountedMulti early({&a, &b}), late({&a, &b});
  REQUIRE(b.try_lock());
  submit(&early, me);
  CHECK(!sequencer().try_lock_scripts(taker));
  submit(&late, me);
  b.unlock(me);
  me.turn_until_idle();
  CHECK(std::vector{early.runs, late.runs, taker.calls} == std::vector{1, 0, 1});
  REQUIRE(sequencer().try_lock_scripts(taker));
  REQUIRE(b.try_lock());
  sequencer().unlock_scripts(me);
  CHECK(!sequencer().try_lock_scripts(taker));
  b.unlock(me);
  me.turn_until_idle();
  CHECK(late.runs == 1);
  REQUIRE(sequencer().try_lock_scripts(taker));
  sequencer().unlock_scripts(me);
}

TEST_CASE("script lock: a loop that has waited for long gets it next") {
  TestLoop me;
  CountedWaiter awake, sleeper;
  REQUIRE(sequencer().try_lock_scripts(awake));
  CHECK(!sequencer().try_lock_scripts(sleeper));
  const int64_t fair_us = monotonic_clock_us() + Sequencer::kFairAfterUs;
  yield_until([&] { return monotonic_clock_us() >= fair_us; });
  sequencer().unlock_scripts(me, true);
  CHECK(sleeper.calls == 1);
  CHECK(!sequencer().try_lock_scripts(awake));
  REQUIRE(sequencer().try_lock_scripts(sleeper));
  sequencer().unlock_scripts(me, true);
  sequencer().wake_next();
  CHECK(awake.calls >= 1);
  REQUIRE(sequencer().try_lock_scripts(awake));
  sequencer().unlock_scripts(me);
}

TEST_CASE("script lock: a thread that awaits the running scripts sees what they have written") {
  TestLoop me;
  CountedWaiter taker;
  bool is_written = false;
  std::atomic<bool> has_begun{false};
  REQUIRE(sequencer().try_lock_scripts(taker));
  std::thread other([&] {
    has_begun = true;
    sequencer().await_running_scripts();
    CHECK(is_written);
  });
  yield_until([&] { return has_begun.load(); });
  is_written = true;
  sequencer().unlock_scripts(me);
  other.join();
}

TEST_CASE("late lock: one that was given up unlocks the shard by itself") {
  TestLoop me, holder;
  ShardLock lock(0);
  REQUIRE(lock.try_lock());
  LateLock* const entry = LateLock::ask(lock, me);
  CHECK(!entry->take());
  CHECK(entry->give_up());
  lock.unlock(holder);
  holder.turn_until_idle();
  CHECK(lock.word() == 0);
}

}  // namespace
}  // namespace cobnut
