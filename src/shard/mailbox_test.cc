#include "shard/mailbox.h"

#include <doctest/doctest.h>
#include <sched.h>

#include <atomic>
#include <deque>
#include <thread>
#include <vector>

#include "shard/shard_lock.h"
#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

struct NumberedMessage : Message {
  std::vector<int>* delivered = nullptr;
  int number = 0;
  void deliver() override { delivered->push_back(number); }
};

struct Work : Runnable {
  int runs = 0;
  bool again = false;
  void run(Mailbox& me) override {
    runs++;
    if (again) me.enqueue(this);
  }
};

// A mailbox that only counts its wakes, also those sent under a lock.
struct CountingMailbox : Mailbox {
  int wakes = 0;
  void wake() override { wakes++; }
};

TEST_CASE("mailbox: messages arrive in order, a bounded number per call") {
  TestLoop loop;
  std::vector<int> delivered;
  std::deque<NumberedMessage> messages(Mailbox::kDeliverMax + 10);
  CHECK(!loop.deliver_all());
  for (size_t i = 0; i < messages.size(); i++) {
    messages[i].delivered = &delivered;
    messages[i].number = static_cast<int>(i);
    loop.post(&messages[i]);
  }
  CHECK(loop.deliver_all());
  CHECK(delivered.size() == Mailbox::kDeliverMax);
  CHECK(!loop.idle());
  CHECK(!loop.prepare_sleep());
  CHECK(loop.deliver_all());
  CHECK(loop.idle());
  for (size_t i = 0; i < messages.size(); i++) REQUIRE(delivered[i] == static_cast<int>(i));
  CHECK(loop.wakes() == 0);
}

TEST_CASE("mailbox: what was posted before a delivery is in it, though more comes meanwhile") {
  constexpr int kRounds = 20'000;
  TestLoop loop;
  std::vector<int> delivered;
  std::deque<NumberedMessage> messages(kRounds);
  std::atomic<int> posted{0};
  std::thread producer([&] {
    for (int i = 0; i < kRounds; i++) {
      messages[i].delivered = &delivered;
      messages[i].number = i;
      loop.post(&messages[i]);
      posted.store(i + 1);
      if (i % 8 == 7) sched_yield();
    }
  });
  bool all = true;
  for (int least = 0; least < kRounds;) {
    least = posted.load();
    while (delivered.size() + Mailbox::kDeliverMax < static_cast<size_t>(least)) loop.deliver_all();
    loop.deliver_all();
    all &= delivered.size() >= static_cast<size_t>(least);
  }
  producer.join();
  CHECK(all);
}

TEST_CASE("mailbox: only a sleeping loop is woken, and once") {
  TestLoop loop;
  std::vector<int> delivered;
  NumberedMessage messages[4];
  for (NumberedMessage& message : messages) message.delivered = &delivered;
  loop.post(&messages[0]);
  CHECK(loop.wakes() == 0);
  CHECK(!loop.prepare_sleep());  // it is not idle
  loop.post(&messages[1]);
  CHECK(loop.wakes() == 0);
  loop.turn_until_idle();
  CHECK(loop.prepare_sleep());
  loop.post(&messages[2]);
  loop.post(&messages[3]);
  CHECK(loop.wakes() == 1);
  loop.sleep();  // there are messages: it does not block
  loop.turn_until_idle();
  CHECK(delivered.size() == 4);
}

TEST_CASE("mailbox: work that enqueues itself again keeps nobody waiting for ever") {
  TestLoop loop;
  Work greedy, other;
  greedy.again = true;
  CHECK(!loop.run_all());
  loop.enqueue(&greedy);
  loop.enqueue(&other);
  CHECK(loop.run_all());
  CHECK(other.runs == 1);
  CHECK(greedy.runs == Mailbox::kRunMax - 1);
  CHECK(!loop.idle());
  CHECK(!loop.prepare_sleep());
  greedy.again = false;
  CHECK(loop.run_all());
  CHECK(loop.idle());
  CHECK(!loop.run_all());
}

TEST_CASE("mailbox: a wake waits until the last shard is unlocked") {
  TestLoop sleeper, me;
  ShardLock a(0), b(1);
  std::vector<int> delivered;
  NumberedMessage messages[3];
  for (NumberedMessage& message : messages) message.delivered = &delivered;
  REQUIRE(sleeper.prepare_sleep());
  REQUIRE(a.try_lock());
  REQUIRE(b.try_lock());
  sleeper.post(&messages[0]);
  sleeper.post(&messages[1]);
  CHECK(!sleeper.idle());  // published already (I16)
  CHECK(sleeper.wakes() == 0);
  a.unlock(me);
  CHECK(sleeper.wakes() == 0);
  SUBCASE("it still sleeps") {
    b.unlock(me);
    CHECK(sleeper.wakes() == 1);
  }
  SUBCASE("it has woken by itself meanwhile") {
    sleeper.awake();
    b.unlock(me);
    CHECK(sleeper.wakes() == 0);
  }
  SUBCASE("it has slept again meanwhile") {
    std::thread([&] {
      sleeper.awake();
      sleeper.turn_until_idle();
      REQUIRE(sleeper.prepare_sleep());
    }).join();
    sleeper.post(&messages[2]);
    b.unlock(me);
    CHECK(sleeper.wakes() == 1);
  }
  SUBCASE("a thread that is no loop unlocks") {
    b.unlock_to(me);
    CHECK(sleeper.wakes() == 1);
  }
  sleeper.awake();
  sleeper.turn_until_idle();
}

TEST_CASE("mailbox: no wake is lost, however many loops are told of something under one lock") {
  TestLoop me;
  ShardLock lock(0);
  std::vector<int> delivered;
  std::deque<CountingMailbox> mailboxes(300);
  std::deque<NumberedMessage> messages(mailboxes.size());
  for (CountingMailbox& mailbox : mailboxes) REQUIRE(mailbox.prepare_sleep());
  REQUIRE(lock.try_lock());
  for (size_t i = 0; i < mailboxes.size(); i++) {
    messages[i].delivered = &delivered;
    mailboxes[i].post(&messages[i]);
  }
  CHECK(mailboxes[0].wakes == 0);
  lock.unlock(me);
  for (CountingMailbox& mailbox : mailboxes) REQUIRE(mailbox.wakes == 1);
  CHECK(LockCount::of_this_thread() == 0);
}

}  // namespace
}  // namespace cobnut
