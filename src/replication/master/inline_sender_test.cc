#include "replication/master/inline_sender.h"

#include <doctest/doctest.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "shard/shard_lock.h"

namespace cobnut::replication {
namespace {

struct CountedSender {
  void change() {
    way.post_call([this] { delivered++; });
  }
  bool succeeds = true;
  int turns = 0, wakes = 0, delivered = 0;
  InlineSender way{[this] {
                     turns++;
                     return succeeds;
                   },
                   [this] { wakes++; }};
};

TEST_CASE(
    "inline sender: a lent turn is borrowed again and again, until the thread takes it back") {
  CountedSender port;
  REQUIRE(port.way.sleep(true));
  port.change();
  port.change();
  CHECK(port.turns == 2);
  CHECK(port.delivered == 2);
  CHECK(port.wakes == 0);
  port.way.take_back();
  port.change();
  CHECK(port.turns == 2);
  CHECK(port.wakes == 1);
  CHECK(!port.way.sleep(true));  // the change waits
  port.way.begin_turn();
  CHECK(port.delivered == 3);
}

TEST_CASE(
    "inline sender: the thread is woken if it does not lend, or if the borrower leaves work") {
  CountedSender port;
  REQUIRE(port.way.sleep(false));
  port.change();
  CHECK(port.turns == 0);
  CHECK(port.wakes == 1);
  port.way.begin_turn();
  port.succeeds = false;
  REQUIRE(port.way.sleep(true));
  port.change();
  port.change();
  CHECK(port.turns == 1);
  CHECK(port.wakes == 2);
  port.way.begin_turn();
  CHECK(port.delivered == 3);
}

TEST_CASE("inline sender: postponed changes take one turn, and none takes no turn") {
  CountedSender port;
  REQUIRE(port.way.sleep(true));
  REQUIRE(port.way.postpone());
  port.change();
  CHECK(!port.way.postpone());
  port.change();
  CHECK(port.turns == 0);
  port.way.resume();
  CHECK(port.delivered == 2);
  REQUIRE(port.way.postpone());
  port.way.resume();
  CHECK(port.turns == 1);
  port.change();
  CHECK(port.turns == 2);
  CHECK(port.wakes == 0);
}

TEST_CASE("inline sender: a borrower begins when it has unlocked its shards") {
  CountedSender port;
  ShardLock shard(0);
  REQUIRE(port.way.sleep(true));
  REQUIRE(shard.try_lock());
  port.change();
  CHECK(port.turns == 0);
  shard.unlock(port.way);
  CHECK(port.turns == 1);
}

// The thread has no timer, so a lost wake-up hangs the test.
TEST_CASE("inline sender: no change is missed, and no two turns overlap") {
  constexpr int kWriters = 3, kChanges = 500;
  std::atomic<int> made{0}, sent{0};
  int turns = 0;  // no atomic, so that ThreadSanitizer sees two turns at once
  std::atomic<bool> in_turn{false}, overlaps{false};
  const auto turn = [&] {
    if (in_turn.exchange(true)) overlaps.store(true);
    sent.store(made.load());
    const bool is_done = ++turns % 16 != 0;
    in_turn.store(false);
    return is_done;
  };
  std::mutex mutex;
  std::condition_variable woken;
  bool is_woken = false, ends = false;
  InlineSender way(turn, [&] {
    const std::lock_guard lock(mutex);
    is_woken = true;
    woken.notify_one();
  });
  std::thread thread([&] {
    for (bool goes_on = true; goes_on;) {
      if (way.sleep(true)) {
        std::unique_lock lock(mutex);
        woken.wait(lock, [&] { return std::exchange(is_woken, false) || ends; });
        goes_on = !ends;
      }
      way.begin_turn();
      turn();
    }
  });
  std::vector<std::thread> writers(kWriters);
  for (std::thread& writer : writers) {
    writer = std::thread([&] {
      for (int i = 0; i < kChanges; i++) {
        const int mine = made.fetch_add(1) + 1;
        way.post_call([] {});
        while (sent.load() < mine) std::this_thread::yield();
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  {
    const std::lock_guard lock(mutex);
    ends = true;
    woken.notify_one();
  }
  thread.join();
  CHECK(!overlaps.load());
  CHECK(sent.load() == kWriters * kChanges);
}

}  // namespace
}  // namespace cobnut::replication
