// The protocol step by step. One thread plays all loops, except those that act while it holds a
// shard.
#include "shard/shard_lock.h"

#include <doctest/doctest.h>

#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

struct TestJob : ShardJob {
  std::function<void(ShardLock&, Mailbox&)> body;
  int runs = 0;
  void run_locked(ShardLock& lock, Mailbox& me) override {
    runs++;
    CHECK(lock.held());
    if (body) body(lock, me);
  }
  void deliver() override {}
};

struct TestMulti : MultiShardJob {
  explicit TestMulti(std::vector<ShardLock*> m) { locks = std::move(m); }
  std::function<void(Mailbox&)> body;
  std::function<void(Mailbox&)> end;
  Mailbox* ran_on = nullptr;
  int executed = 0, ended = 0;
  void execute(Mailbox& me) override {
    executed++;
    ran_on = &me;
    for (ShardLock* lock : locks) CHECK(lock->held());
    CHECK(LockCount::of_this_thread() == locks.size());
    if (body) body(me);
  }
  void finished(Mailbox& me) override {
    ended++;
    CHECK(LockCount::of_this_thread() == 0);
    if (end) end(me);
  }
  void deliver() override {}
};

// What a thread may do depends on what it holds itself.
void on_another_thread(const std::function<void()>& body) { std::thread(body).join(); }

void check_free(std::initializer_list<ShardLock*> locks) {
  for (ShardLock* lock : locks) CHECK(lock->word() == 0);
  CHECK(LockCount::of_this_thread() == 0);
}

TEST_CASE("lock: one holder at a time") {
  TestLoop me;
  ShardLock lock(7);
  CHECK(lock.id() == 7);
  CHECK(!lock.held());
  CHECK(lock.try_lock());
  CHECK(lock.held_by_this_thread());
  bool other_holds = true;
  on_another_thread([&] { other_holds = lock.held_by_this_thread(); });
  CHECK(other_holds == !COBNUT_DEBUG_ASSERTS);
  CHECK(LockCount::of_this_thread() == 1);
  CHECK(!lock.try_lock());
  CHECK(LockCount::of_this_thread() == 1);
  lock.unlock(me);
  CHECK(lock.try_lock());
  lock.unlock(me);
  check_free({&lock});
}

static_assert(ShardLock::kDrainMax >= 4);

TEST_CASE("lock: jobs of a held shard run in order when it is unlocked") {
  TestLoop me, other;
  ShardLock lock(0);
  std::vector<int> order;
  std::deque<TestJob> jobs(4);
  REQUIRE(lock.try_lock());
  for (size_t i = 0; i < jobs.size(); i++) {
    jobs[i].body = [&order, i](ShardLock&, Mailbox&) { order.push_back(static_cast<int>(i)); };
    lock.push(&jobs[i], other);
  }
  CHECK(order.empty());
  CHECK(other.idle());
  lock.unlock(me);
  CHECK(order == std::vector<int>{0, 1, 2, 3});
  CHECK(me.idle());
  check_free({&lock});
}

TEST_CASE("lock: a job for a shard that has become free runs at once") {
  TestLoop me;
  ShardLock lock(0);
  TestJob job;
  lock.push(&job, me);
  CHECK(job.runs == 1);
  check_free({&lock});
}

TEST_CASE("lock: a drain is bounded, and goes on from the run queue in its turn") {
  struct Marker : Runnable {
    std::function<void()> body;
    void run(Mailbox&) override { body(); }
  };
  TestLoop me;
  ShardLock lock(0);
  int runs = 0, runs_at_marker = 0;
  std::deque<TestJob> jobs(ShardLock::kDrainMax * 3 + 5);
  REQUIRE(lock.try_lock());
  for (TestJob& job : jobs) {
    job.body = [&](ShardLock&, Mailbox&) { runs++; };
    lock.push(&job, me);
  }
  lock.unlock(me);
  CHECK(runs == ShardLock::kDrainMax);
  CHECK(!lock.held());
  CHECK(lock.word() == (ShardLock::kQueue | ShardLock::kDrain));
  CHECK(!lock.try_lock());  // those that wait go first
  Marker marker;
  marker.body = [&] { runs_at_marker = runs; };
  me.enqueue(&marker);
  me.turn_until_idle();
  CHECK(runs_at_marker == ShardLock::kDrainMax * 2);
  CHECK(runs == static_cast<int>(jobs.size()));
  check_free({&lock});
}

TEST_CASE("lock: two loops may share what a bounded drain has left, each job runs once") {
  TestLoop first, second;
  ShardLock lock(0);
  std::deque<TestJob> jobs(ShardLock::kDrainMax * 4);
  REQUIRE(lock.try_lock());
  for (size_t i = 1; i < jobs.size(); i++) lock.push(&jobs[i], first);
  lock.unlock(first);
  lock.push(&jobs[0], second);  // takes the shard, which nobody holds, and drains as much again
  CHECK(jobs[ShardLock::kDrainMax * 2].runs == 1);
  CHECK(jobs[ShardLock::kDrainMax * 2 + 1].runs == 0);
  CHECK(second.idle());  // the drain is already on its way
  first.turn_until_idle();
  for (TestJob& job : jobs) REQUIRE(job.runs == 1);
  check_free({&lock});
}

TEST_CASE(
    "lock: a drain on its way neither keeps anybody out nor finds the shard free for itself") {
  TestLoop first, second;
  ShardLock lock(0);
  std::deque<TestJob> jobs(ShardLock::kDrainMax + 1);
  REQUIRE(lock.try_lock());
  for (TestJob& job : jobs) lock.push(&job, first);
  lock.unlock(first);
  TestJob last;
  lock.push(&last, second);  // drains all
  CHECK(lock.word() == ShardLock::kDrain);
  CHECK(lock.try_lock());
  SUBCASE("unlocked before the drain comes") {
    lock.unlock(second);
    first.turn_until_idle();
  }
  SUBCASE("the drain comes while it is held, and leaves what has arrived to the holder") {
    TestJob late;
    lock.push(&late, first);
    on_another_thread([&] { first.turn_until_idle(); });
    CHECK(lock.word() == (ShardLock::kHeld | ShardLock::kQueue));
    CHECK(late.runs == 0);
    lock.unlock(second);
    CHECK(late.runs == 1);
  }
  check_free({&lock});
}

TEST_CASE("lock: a job that pushes itself again does not hold the loop") {
  TestLoop me;
  ShardLock lock(0);
  TestJob job;
  bool again = true;
  job.body = [&](ShardLock& m, Mailbox& loop) {
    if (again) m.push(&job, loop);
  };
  lock.push(&job, me);
  CHECK(job.runs == ShardLock::kDrainMax);
  CHECK(me.run_all());
  CHECK(!me.idle());
  again = false;
  me.turn_until_idle();
  check_free({&lock});
}

TEST_CASE("lock: a thread that is no loop runs nothing, and hands on what has arrived") {
  TestLoop helper, origin;
  ShardLock lock(0), other(1);
  TestJob job;
  TestMulti multi({&lock, &other});
  REQUIRE(helper.prepare_sleep());
  REQUIRE(lock.try_lock());
  SUBCASE("nothing") {
    lock.unlock_to(helper);
    CHECK(helper.wakes() == 0);
    CHECK(helper.idle());
  }
  SUBCASE("a job") {
    lock.push(&job, origin);
    lock.unlock_to(helper);
    CHECK(job.runs == 0);
    CHECK(helper.wakes() == 1);
    CHECK(!lock.try_lock());
    helper.turn_until_idle();
    CHECK(job.runs == 1);
  }
  SUBCASE("a multi-shard job") {
    on_another_thread([&] { submit(&multi, origin); });
    CHECK(other.held());
    lock.unlock_to(helper);
    CHECK(multi.executed == 0);
    CHECK(helper.wakes() == 1);
    helper.turn_until_idle();
    CHECK(multi.ran_on == &helper);
    CHECK(multi.ended == 1);
  }
  SUBCASE("a job, and the thread comes again before the helper") {
    lock.push(&job, origin);
    lock.unlock_to(helper);
    TestJob second;
    lock.push(&second, origin);  // a loop attends to both
    CHECK(job.runs == 1);
    CHECK(second.runs == 1);
    REQUIRE(lock.try_lock());
    lock.unlock_to(helper);
    helper.turn_until_idle();
  }
  check_free({&lock, &other});
}

TEST_CASE("multi-shard job: runs from the run queue of the loop that grants the last shard") {
  TestLoop origin, holder;
  ShardLock a(0), b(1), c(2);
  TestMulti multi({&a, &b, &c});
  SUBCASE("all free: the submitting loop, not inside submit") {
    submit(&multi, origin);
    CHECK(multi.executed == 0);
    CHECK(a.held());
    origin.turn_until_idle();
    CHECK(multi.ran_on == &origin);
  }
  SUBCASE("one busy: its holder, not inside unlock") {
    REQUIRE(b.try_lock());
    on_another_thread([&] { submit(&multi, origin); });
    CHECK(origin.idle());
    CHECK(a.held());
    CHECK(!c.try_lock());
    b.unlock(holder);
    CHECK(multi.executed == 0);
    CHECK(LockCount::of_this_thread() == 0);
    holder.turn_until_idle();
    CHECK(multi.ran_on == &holder);
  }
  SUBCASE("one busy, and the job names its loop") {
    multi.runs_on = &origin;
    REQUIRE(b.try_lock());
    on_another_thread([&] { submit(&multi, origin); });
    b.unlock(holder);
    CHECK(holder.idle());
    CHECK(!b.try_lock());  // held on the way
    origin.turn_until_idle();
    CHECK(multi.ran_on == &origin);
  }
  CHECK(multi.executed == 1);
  CHECK(multi.ended == 1);
  check_free({&a, &b, &c});
}

TEST_CASE(
    "multi-shard job: all in the order of submission, commands between them are not starved") {
  TestLoop me, other;
  ShardLock a(0), b(1);
  std::string order;
  TestMulti first({&a, &b}), second({&b}), third({&a, &b});
  first.body = [&](Mailbox&) { order += '1'; };
  second.body = [&](Mailbox&) { order += '2'; };
  third.body = [&](Mailbox&) { order += '3'; };
  TestJob job;
  job.body = [&](ShardLock&, Mailbox&) { order += 'j'; };
  REQUIRE(b.try_lock());
  on_another_thread([&] {
    submit(&first, other);
    submit(&second, other);
    submit(&third, other);
    a.push(&job, other);  // a is held by the first
  });
  CHECK(other.idle());
  b.unlock(me);
  me.turn_until_idle();
  CHECK(order == "1j23");
  CHECK(third.ended == 1);
  check_free({&a, &b});
}

TEST_CASE("multi-shard job: a command never runs inside another one") {
  TestLoop me;
  ShardLock a(0), b(1);
  bool inside = false;
  TestJob job;
  TestMulti inner({&a, &b});
  job.body = [&](ShardLock&, Mailbox&) { CHECK(!inside); };
  inner.body = [&](Mailbox&) { CHECK(!inside); };
  const auto bring = [&] {
    inside = true;
    b.push(&job, me);
    submit(&inner, me);
    inside = false;
  };
  SUBCASE("brought by a command that has the lock") {
    REQUIRE(a.try_lock());
    bring();
    CHECK(job.runs == 0);
    a.unlock(me);
  }
  SUBCASE("brought by a job") {
    TestJob outer;
    outer.body = [&](ShardLock&, Mailbox&) { bring(); };
    a.push(&outer, me);
  }
  SUBCASE("brought by a multi-shard job") {
    TestMulti outer({&a});
    outer.body = [&](Mailbox&) { bring(); };
    submit(&outer, me);
    me.turn_until_idle();
  }
  me.turn_until_idle();
  CHECK(job.runs == 1);
  CHECK(inner.ended == 1);
  check_free({&a, &b});
}

TEST_CASE("multi-shard job: may be freed or submitted again as soon as it has finished") {
  TestLoop me;
  ShardLock a(0), b(1), c(2);
  SUBCASE("freed") {
    auto* multi = new TestMulti({&a, &b, &c});
    int ended = 0;
    multi->end = [&ended, multi](Mailbox&) {
      ended++;
      delete multi;
    };
    submit(multi, me);
    me.turn_until_idle();
    CHECK(ended == 1);
  }
  SUBCASE("submitted again, over other shards") {
    TestMulti multi({&a});
    multi.end = [&](Mailbox& loop) {
      if (multi.ended == 100) return;
      multi.locks =
          multi.ended % 2 ? std::vector<ShardLock*>{&a, &b, &c} : std::vector<ShardLock*>{&b};
      submit(&multi, loop);
    };
    submit(&multi, me);
    me.turn_until_idle();
    CHECK(multi.executed == 100);
  }
  check_free({&a, &b, &c});
}

TEST_CASE("multi: a job that awaits resume() keeps its shards, and its loop sleeps") {
  TestLoop me;
  ShardLock a(1), b(2);
  TestMulti multi({&a, &b});
  multi.runs_on = &me;
  multi.body = [&](Mailbox&) { multi.yields = multi.awaits_resume = multi.executed == 1; };
  submit(&multi, me);
  me.turn_until_idle();
  CHECK(multi.executed == 1);
  CHECK(LockCount::of_this_thread() == 0);
  TestJob job;
  a.push(&job, me);
  me.turn_until_idle();
  CHECK(job.runs == 0);
  on_another_thread([&] { multi.resume(); });
  me.turn_until_idle();
  CHECK(multi.executed == 2);
  CHECK(multi.ended == 1);
  CHECK(job.runs == 1);
  check_free({&a, &b});
}

}  // namespace
}  // namespace cobnut
