// Situations that are rare under load, made on purpose with threads of their own: a holder that
// does not go on, loops that all sleep, a full inbox, a wake that must not be lost.
#define DOCTEST_CONFIG_NO_SHORT_MACRO_NAMES  // CHECK is ours here: a violation aborts on the spot
#include <doctest/doctest.h>
#include <sched.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/assert.h"
#include "shard/shard_lock.h"
#include "shard/testing/test_loop.h"

namespace cobnut {
namespace {

// Loops with a thread each, that turn and sleep until they are told to end.
class Loops {
 public:
  explicit Loops(int count) {
    for (int i = 0; i < count; i++) loops_.push_back(std::make_unique<Loop>());
    for (auto& loop : loops_) {
      loop->thread = std::thread([&loop = *loop] {
        while (!loop.stop.arrived) {
          if (!loop.turn()) loop.sleep();
        }
      });
    }
  }
  ~Loops() {
    for (auto& loop : loops_) loop->post(&loop->stop);
    for (auto& loop : loops_) loop->thread.join();
  }
  TestLoop& operator[](size_t i) { return *loops_[i]; }
  void wait_until_all_sleep() {
    for (auto& loop : loops_) {
      while (!loop->asleep()) sched_yield();
    }
  }

 private:
  struct Stop : Message {
    bool arrived = false;  // owning loop
    void deliver() override { arrived = true; }
  };
  struct Loop : TestLoop {
    Stop stop;
    std::thread thread;
  };
  std::vector<std::unique_ptr<Loop>> loops_;
};

std::string words(const std::vector<std::unique_ptr<ShardLock>>& locks) {
  std::string text = "words:";
  for (auto& lock : locks) text += ' ' + std::to_string(lock->word());
  return text;
}

std::vector<std::unique_ptr<ShardLock>> make_monitors(uint32_t count) {
  std::vector<std::unique_ptr<ShardLock>> locks;
  for (uint32_t i = 0; i < count; i++) locks.push_back(std::make_unique<ShardLock>(i));
  return locks;
}

struct CountedJob : ShardJob {
  std::atomic<int>* runs = nullptr;
  void run_locked(ShardLock&, Mailbox&) override { runs->fetch_add(1); }
  void deliver() override {}
};

DOCTEST_TEST_CASE(
    "scenario: a holder is preempted; its shard's commands queue, other shards go on") {
  constexpr int kJobs = 200, kOthers = 10000;
  auto locks = make_monitors(4);
  std::atomic<int> jobs_run{0}, others{0}, holding{0};
  std::atomic<bool> queued{false};
  Watchdog watchdog([&] { return static_cast<uint64_t>(jobs_run) + static_cast<uint64_t>(others); },
                    [&] { return words(locks); });
  std::thread holder([&] {
    TestLoop me;
    ASSERT(locks[0]->try_lock());
    holding = 1;
    while (!queued) sched_yield();  // it comes back only when all the others are through
    ASSERT_EQ(jobs_run.load(), 0);
    locks[0]->unlock(me);
    me.turn_until_idle();
  });
  while (holding == 0) sched_yield();
  std::vector<CountedJob> jobs(kJobs);
  {
    TestLoop me;
    for (int i = 0; i < kOthers; i++) {
      ASSERT(!locks[0]->try_lock());
      if (i < kJobs) {
        jobs[static_cast<size_t>(i)].runs = &jobs_run;
        locks[0]->push(&jobs[static_cast<size_t>(i)], me);
      }
      ShardLock& other = *locks[1 + static_cast<size_t>(i) % 3];
      ASSERT(other.try_lock());
      others++;
      other.unlock(me);
    }
    ASSERT(me.idle());
  }
  queued = true;
  holder.join();
  ASSERT_EQ(jobs_run.load(), kJobs);
}

DOCTEST_TEST_CASE("scenario: a multi-shard job over every shard while all loops sleep") {
  struct EveryShard : MultiShardJob {
    std::atomic<int>* finished_count = nullptr;
    void execute(Mailbox&) override {
      for (ShardLock* lock : locks) ASSERT(lock->held());
    }
    void finished(Mailbox&) override {
      std::atomic<int>* count = finished_count;
      delete this;
      count->fetch_add(1);
    }
    void deliver() override {}
  };
  struct Order : Message {
    Mailbox* loop = nullptr;
    EveryShard* multi = nullptr;
    void deliver() override { submit(multi, *loop); }
  };
  constexpr int kRounds = 1000;
  constexpr size_t kLoops = 4;
  auto locks = make_monitors(32);
  std::atomic<int> done{0};
  Watchdog watchdog([&] { return static_cast<uint64_t>(done); }, [&] { return words(locks); });
  {
    Loops loops(kLoops);
    for (int round = 0; round < kRounds; round++) {
      loops.wait_until_all_sleep();
      Order order;
      order.loop = &loops[static_cast<size_t>(round) % kLoops];
      order.multi = new EveryShard;
      order.multi->finished_count = &done;
      for (auto& lock : locks) order.multi->locks.push_back(lock.get());
      // In two rounds of three this thread, which is no loop, stands in the way and unlocks last or
      // in between.
      ShardLock& mine = *locks[static_cast<size_t>(round) % locks.size()];
      const bool hold = round % 3 != 0;
      if (hold) ASSERT(mine.try_lock());
      if (hold) {
        // The wake of a post under a lock waits for its end, so the order is sent by another
        // thread.
        std::thread([&] { order.loop->post(&order); }).join();
        while (round % 3 == 1 && !(mine.word() & ShardLock::kGrants)) sched_yield();
        mine.unlock_to(loops[static_cast<size_t>(round + 1) % kLoops]);
      } else {
        order.loop->post(&order);
      }
      while (done.load() != round + 1) sched_yield();
    }
  }
  for (auto& lock : locks) ASSERT(!lock->held());
}

DOCTEST_TEST_CASE(
    "scenario: an inbox flood arrives in order and does not keep the loop from its work") {
  struct Drop : Message {
    int producer = 0;
    int number = 0;
    std::vector<int>* last = nullptr;  // by producer; owning loop
    std::atomic<int>* arrived = nullptr;
    void deliver() override {
      ASSERT_EQ((*last)[static_cast<size_t>(producer)] + 1, number);
      (*last)[static_cast<size_t>(producer)] = number;
      arrived->fetch_add(1);
    }
  };
  struct Steady : Runnable {
    int runs = 0;
    void run(Mailbox& me) override {
      runs++;
      me.enqueue(this);
    }
  };
  constexpr int kProducers = 4, kEach = 20000;
  std::atomic<int> arrived{0};
  Watchdog watchdog([&] { return static_cast<uint64_t>(arrived); }, [] { return std::string(); });
  TestLoop loop;
  std::vector<int> last(kProducers, -1);
  std::vector<std::thread> producers;
  for (int p = 0; p < kProducers; p++) {
    producers.emplace_back([&, p] {
      auto drops = std::make_unique<Drop[]>(kEach);
      for (int i = 0; i < kEach; i++) {
        drops[static_cast<size_t>(i)].producer = p;
        drops[static_cast<size_t>(i)].number = i;
        drops[static_cast<size_t>(i)].last = &last;
        drops[static_cast<size_t>(i)].arrived = &arrived;
        loop.post(&drops[static_cast<size_t>(i)]);
      }
      while (arrived.load() != kProducers * kEach) sched_yield();
    });
  }
  Steady steady;
  loop.enqueue(&steady);
  while (arrived.load(std::memory_order_relaxed) != kProducers * kEach) loop.turn();
  for (std::thread& producer : producers) producer.join();
  ASSERT_OP(steady.runs, >=, kProducers * kEach / Mailbox::kDeliverMax);
}

DOCTEST_TEST_CASE("scenario: a message between two sleepers is never left lying") {
  struct Ball : Message {
    Mailbox* sides[2] = {};
    std::atomic<int>* passes = nullptr;
    int side = 0;
    void deliver() override {
      side ^= 1;
      Mailbox* to = sides[side];
      if (passes->fetch_add(1) < 20000) to->post(this);
    }
  };
  std::atomic<int> passes{0};
  Ball balls[3];
  Watchdog watchdog([&] { return static_cast<uint64_t>(passes); }, [] { return std::string(); });
  Loops loops(2);
  for (Ball& ball : balls) {
    ball.sides[0] = &loops[0];
    ball.sides[1] = &loops[1];
    ball.passes = &passes;
    loops[0].post(&ball);
  }
  while (passes.load() < 20003) sched_yield();
}

// Later work would cover up what was forgotten, so each burst stands alone: nobody does anything
// more before all its jobs have run. A thread that is no loop goes in and out meanwhile.
DOCTEST_TEST_CASE("scenario: bursts on one shard leave nothing behind") {
  constexpr int kRounds = 1000, kJobs = ShardLock::kDrainMax + 1;
  constexpr size_t kLoops = 3;
  ShardLock lock(0);
  std::vector<std::unique_ptr<TestLoop>> loops;
  for (size_t i = 0; i < kLoops; i++) loops.push_back(std::make_unique<TestLoop>());
  std::atomic<int> runs{0}, arrived{0};
  std::atomic<bool> over{false};
  Watchdog watchdog([&] { return static_cast<uint64_t>(runs); },
                    [&] { return "word: " + std::to_string(lock.word()); });
  std::vector<std::thread> threads;
  for (size_t i = 0; i < kLoops; i++) {
    threads.emplace_back([&, &me = *loops[i]] {
      std::vector<CountedJob> jobs(kJobs);
      for (CountedJob& job : jobs) job.runs = &runs;
      for (int round = 1; round <= kRounds; round++) {
        arrived.fetch_add(1);
        while (arrived.load() < round * static_cast<int>(kLoops)) {
          if (!me.turn()) sched_yield();
        }
        for (CountedJob& job : jobs) lock.push(&job, me);
        while (runs.load() < round * static_cast<int>(kLoops) * kJobs) {
          if (!me.turn()) sched_yield();
        }
      }
    });
  }
  std::thread passer([&] {
    for (size_t n = 0; !over.load(); n++) {
      const int before = runs.load();
      if (lock.try_lock()) lock.unlock_to(*loops[n % kLoops]);
      while (!over.load() && runs.load() == before) sched_yield();
    }
  });
  for (std::thread& thread : threads) thread.join();
  over = true;
  passer.join();
  for (auto& loop : loops) loop->turn_until_idle();
  ASSERT_EQ(lock.word(), 0u);
}

}  // namespace
}  // namespace cobnut
