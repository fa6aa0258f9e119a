// The protocol under load: many loops, shards and connections, transfers whose sum stays zero,
// audits that must see it, the order of each connection on each shard, commands that bring further
// work in their midst, readers, loops that wait in order, scripts that lock shards in any order, a
// thread that is no loop. Ends by operation count; COBNUT_STRESS_SECONDS repeats it with other
// seeds for that long.
#define DOCTEST_CONFIG_NO_SHORT_MACRO_NAMES  // CHECK is ours here: a violation aborts on the spot
#include <doctest/doctest.h>
#include <sched.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "base/assert.h"
#include "base/interleave.h"
#include "shard/late_lock.h"
#include "shard/ordered_lock.h"
#include "shard/sequencer.h"
#include "shard/shard_lock.h"
#include "shard/testing/test_loop.h"

namespace cobnut {

// The stress build compiles the library with COBNUT_YIELD_HOOK: one step of 32 gives the core away.
void yield_hook() {
  static thread_local uint64_t state =
      reinterpret_cast<uintptr_t>(&state) * 0x9E3779B97F4A7C15u | 1;
  state ^= state << 13;
  state ^= state >> 7;
  state ^= state << 17;
  if (state % 32 == 0) sched_yield();
}

namespace {

struct Shape {
  int loops;
  int shards;
  int connections;  // per loop
  int operations;   // per loop
  uint64_t seed;
  bool collector = false;  // a thread that is no loop locks free shards meanwhile
};

struct alignas(64) TestShard {
  explicit TestShard(uint32_t id, size_t connections) : lock(id), last(connections) {}
  ShardLock lock;
  // Plain memory, all of it: only the lock keeps the threads apart, and the sanitizer looks on.
  bool inside = false;
  int64_t sum = 0;
  uint64_t runs = 0;
  std::vector<uint64_t> last;  // by connection: its last operation here
};

class StressLoop;

// What a connection has outstanding, at most one (I6).
struct Connection {
  StressLoop* loop = nullptr;
  size_t id = 0;  // over all loops
  uint64_t operation = 0;
  bool busy = false;
};

class World {
 public:
  explicit World(const Shape& s);
  void run();

  // One command on one shard. REQUIRES: held.
  void touch(TestShard& shard, size_t connection, uint64_t operation) {
    ASSERT(shard.lock.held_by_this_thread());
    ASSERT(!shard.inside);
    shard.inside = true;
    interleave();
    ASSERT_OP(shard.last[connection], <, operation);
    shard.last[connection] = operation;
    shard.runs++;
    shard.inside = false;
  }
  // One command on several: a transfer, or over all of them an audit.
  void touch_all(const std::vector<ShardLock*>& locks, size_t connection, uint64_t operation) {
    int64_t sum = 0;
    for (ShardLock* lock : locks) {
      TestShard& shard = *shards[lock->id()];
      touch(shard, connection, operation);
      ASSERT(!shard.inside);
      shard.inside = true;
      sum += shard.sum;
    }
    interleave();
    if (locks.size() == shards.size()) ASSERT_EQ(sum, 0);
    const int64_t amount = static_cast<int64_t>(operation % 97);
    for (size_t i = 0; i < locks.size(); i++) {
      TestShard& shard = *shards[locks[i]->id()];
      shard.sum += i == 0 ? -amount * static_cast<int64_t>(locks.size() - 1) : amount;
      interleave();
      shard.inside = false;
    }
  }
  // What a reader does. Over all shards it is an audit.
  void read_all(const std::vector<ShardLock*>& locks) const {
    int64_t sum = 0;
    for (const ShardLock* lock : locks) {
      const TestShard& shard = *shards[lock->id()];
      ASSERT(lock->has_readers() && !shard.inside);
      sum += shard.sum;
      interleave();
    }
    if (locks.size() == shards.size()) ASSERT_EQ(sum, 0);
  }
  std::string dump() const;
  uint64_t progress() const;

  const Shape shape;
  std::vector<std::unique_ptr<TestShard>> shards;
  std::vector<std::unique_ptr<StressLoop>> loops;
  std::atomic<int> unfinished;
};

struct Stop : Message {
  StressLoop* loop = nullptr;
  void deliver() override;
};

// A transfer that finds its shards one by one, in any order. It cannot be undone.
struct Script {
  Connection* connection;
  std::vector<ShardLock*> locks;
  size_t locked = 0;
  LateLock* awaited = nullptr;
};

class StressLoop : public TestLoop, public ScriptLockWaiter {
 public:
  StressLoop(World& w, int number);
  void run();
  void completed(Connection& connection) {
    ASSERT(connection.busy);
    connection.busy = false;
    outstanding--;
    done.fetch_add(1, std::memory_order_relaxed);
  }
  bool operate(Connection& connection);

  World& world;
  std::mt19937_64 random;
  std::deque<Connection> connections;
  int left;  // operations to start
  int outstanding = 0;
  bool stopped = false;
  bool told = false;
  Stop stop;
  std::atomic<uint64_t> done{0};
  uint64_t singles = 0, queued = 0, multis = 0, sequenced = 0;

 private:
  void single(Connection& connection);
  void multi(Connection& connection, std::vector<ShardLock*> locks);
  bool read(Connection& connection, const std::vector<ShardLock*>& locks);
  bool lock_all(const std::vector<ShardLock*>& locks, LockMode mode) {
    SpinBackoff backoff;
    return lock_in_order(locks, mode, *this, backoff) == LockResult::kLocked;
  }
  void on_script_lock_free() override {
    post_call([] {});
  }
  bool run_script();
  bool lock_next(Script& script);

  std::deque<Script> scripts_;  // only the first one runs
  bool has_script_lock_ = false;
};

void Stop::deliver() { loop->stopped = true; }

// A reply that is posted apart from its command, which frees itself.
struct ReplyMessage : Message {
  explicit ReplyMessage(Connection& c) : connection(c) {}
  Connection& connection;
  void deliver() override {
    connection.loop->completed(connection);
    delete this;
  }
};

// A command that another command brings about in its midst; nobody waits for it but the loop's
// count of outstanding work. It belongs to a connection of its own kind, numbered after the real
// ones.
struct SideJob : ShardJob {
  SideJob(World& w, StressLoop& o) : world(w), origin(o) {}
  World& world;
  StressLoop& origin;
  void run_locked(ShardLock& lock, Mailbox&) override {
    TestShard& shard = *world.shards[lock.id()];
    ASSERT(!shard.inside);
    shard.inside = true;
    shard.runs++;
    shard.inside = false;
    origin.post(this);
  }
  void deliver() override {
    origin.outstanding--;
    delete this;
  }
};

struct SideMulti : MultiShardJob {
  SideMulti(World& w, StressLoop& o) : world(w), origin(o) {}
  World& world;
  StressLoop& origin;
  void execute(Mailbox&) override {
    for (ShardLock* lock : locks) {
      TestShard& shard = *world.shards[lock->id()];
      ASSERT(!shard.inside);
      shard.runs++;
    }
    world.shards[locks.front()->id()]->sum -= 1;
    interleave();
    world.shards[locks.back()->id()]->sum += 1;
  }
  void finished(Mailbox&) override { origin.post(this); }
  void deliver() override {
    origin.outstanding--;
    delete this;
  }
};

struct SingleJob : ShardJob {
  SingleJob(World& w, Connection& c) : world(w), connection(c), operation(c.operation) {}
  World& world;
  Connection& connection;
  uint64_t operation;
  SideJob* side = nullptr;  // pushed from within
  ShardLock* side_monitor = nullptr;
  void run_locked(ShardLock& lock, Mailbox& me) override {
    world.touch(*world.shards[lock.id()], connection.id, operation);
    if (side != nullptr) side_monitor->push(side, me);
    connection.loop->post(this);
  }
  void deliver() override {
    connection.loop->completed(connection);
    delete this;
  }
};

struct MultiCommand : MultiShardJob {
  MultiCommand(World& w, Connection& c) : world(w), connection(c), operation(c.operation) {}
  World& world;
  Connection& connection;
  uint64_t operation;
  ReplyMessage* completion = nullptr;  // posted from within, the job is freed in finished()
  SideMulti* side = nullptr;           // submitted from within
  void execute(Mailbox& me) override {
    for (ShardLock* lock : locks) ASSERT(lock->held());
    world.touch_all(locks, connection.id, operation);
    if (side != nullptr) submit(side, me);
    if (completion != nullptr) connection.loop->post(completion);
  }
  void finished(Mailbox&) override {
    if (completion != nullptr) {
      delete this;
    } else {
      connection.loop->post(this);
    }
  }
  void deliver() override {
    connection.loop->completed(connection);
    delete this;
  }
};

StressLoop::StressLoop(World& w, int number)
    : world(w),
      random(w.shape.seed * 1000 + static_cast<uint64_t>(number)),
      left(w.shape.operations) {
  stop.loop = this;
  for (int i = 0; i < w.shape.connections; i++) {
    Connection& connection = connections.emplace_back();
    connection.loop = this;
    connection.id = static_cast<size_t>(number) * static_cast<size_t>(w.shape.connections) +
                    static_cast<size_t>(i);
  }
}

void StressLoop::single(Connection& connection) {
  TestShard& shard = *world.shards[random() % world.shards.size()];
  singles++;
  if (random() % 16 != 0 && shard.lock.try_lock()) {
    world.touch(shard, connection.id, connection.operation);
    shard.lock.unlock(*this);
    done.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  queued++;
  auto* job = new SingleJob(world, connection);
  if (random() % 8 == 0) {
    job->side = new SideJob(world, *this);
    job->side_monitor = &world.shards[random() % world.shards.size()]->lock;
    outstanding++;
  }
  connection.busy = true;
  outstanding++;
  shard.lock.push(job, *this);
}

void StressLoop::multi(Connection& connection, std::vector<ShardLock*> locks) {
  multis++;
  if (random() % 16 != 0 && lock_all(locks, LockMode::kExclusive)) {
    world.touch_all(locks, connection.id, connection.operation);
    if (random() % 8 == 0) {  // the move of a blocked client that this command serves
      auto* side = new SideMulti(world, *this);
      side->locks = locks;
      outstanding++;
      submit(side, *this);
    }
    unlock_all(locks, *this);
    done.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  sequenced++;
  auto* multi = new MultiCommand(world, connection);
  multi->locks = std::move(locks);
  if (random() % 2 == 0) multi->completion = new ReplyMessage(connection);
  if (random() % 4 == 0) {
    multi->side = new SideMulti(world, *this);
    multi->side->locks = multi->locks;
    outstanding++;
  }
  connection.busy = true;
  outstanding++;
  submit(multi, *this);
}

// Returns false if a shard is busy. Now and then the reader continues with a write to its first
// shard.
bool StressLoop::read(Connection& connection, const std::vector<ShardLock*>& locks) {
  if (!lock_all(locks, LockMode::kShared)) return false;
  world.read_all(locks);
  const bool writes = random() % 4 == 0 && locks[0]->try_upgrade();
  if (writes) world.touch(*world.shards[locks[0]->id()], connection.id, connection.operation);
  for (ShardLock* lock : locks)
    lock->unlock(writes && lock == locks[0] ? LockMode::kExclusive : LockMode::kShared, *this);
  done.fetch_add(1, std::memory_order_relaxed);
  return true;
}

// Returns false if the script yields. Now and then it is killed while it waits, and ends with the
// shards that it has.
bool StressLoop::lock_next(Script& script) {
  ShardLock& lock = *script.locks[script.locked];
  if (script.awaited == nullptr && !lock.try_lock()) script.awaited = LateLock::ask(lock, *this);
  if (script.awaited != nullptr && !script.awaited->take()) {
    if (random() % 64 == 0 && script.awaited->give_up()) script.locks.resize(script.locked);
    return false;
  }
  script.awaited = nullptr;
  world.touch(*world.shards[lock.id()], script.connection->id, script.connection->operation);
  // Its transfer is incomplete until its end, so that an audit would see it.
  world.shards[lock.id()]->sum++;
  script.locked++;
  return true;
}

// Returns true if the loop must not sleep.
bool StressLoop::run_script() {
  if (scripts_.empty()) return false;
  has_script_lock_ = has_script_lock_ || sequencer().try_lock_scripts(*this);
  if (!has_script_lock_) return false;
  Script& script = scripts_.front();
  for (size_t i = 0; i < script.locked; i++) LockCount::increment();
  while (script.locked < script.locks.size()) {
    if (lock_next(script)) continue;
    for (size_t i = 0; i < script.locked; i++) LockCount::decrement();
    sched_yield();
    return true;
  }
  if (script.locked > 0)
    world.shards[script.locks[0]->id()]->sum -= static_cast<int64_t>(script.locked);
  unlock_all(script.locks, *this);
  completed(*script.connection);
  scripts_.pop_front();
  has_script_lock_ = false;
  sequencer().unlock_scripts(*this);
  return true;
}

// Returns true if the connection may start its next operation at once.
bool StressLoop::operate(Connection& connection) {
  if (connection.busy || left == 0) return false;
  left--;
  connection.operation++;
  const uint64_t kind = random() % 1000;
  if (kind < 700) {
    single(connection);
  } else {
    std::vector<ShardLock*> locks;
    const size_t wanted = kind < 980 ? 1 + random() % 4 : world.shards.size();
    if (wanted >= world.shards.size()) {
      for (auto& shard : world.shards) locks.push_back(&shard->lock);
    } else {
      for (size_t i = 0; i < world.shards.size() && locks.size() < wanted; i++) {
        // Selection sampling: every set of `wanted` shards is equally likely, in ascending order.
        if (random() % (world.shards.size() - i) < wanted - locks.size()) {
          locks.push_back(&world.shards[i]->lock);
        }
      }
    }
    if (kind % 8 == 0) {
      std::ranges::shuffle(locks, random);
      scripts_.push_back({&connection, std::move(locks)});
      connection.busy = true;
      outstanding++;
    } else if (kind % 8 < 4 || !read(connection, locks)) {
      multi(connection, std::move(locks));
    }
  }
  return !connection.busy;
}

void StressLoop::run() {
  while (!stopped) {
    bool worked = turn();
    for (Connection& connection : connections) {
      for (int burst = 0; burst < 16 && operate(connection); burst++) worked = true;
      worked |= turn();
      worked |= run_script();
    }
    if (left == 0 && outstanding == 0 && !told) {
      told = true;
      if (world.unfinished.fetch_sub(1) == 1) {
        for (auto& loop : world.loops) loop->post(&loop->stop);
      }
    }
    if (!worked) sleep();
  }
}

World::World(const Shape& s) : shape(s), unfinished(s.loops) {
  const size_t all = static_cast<size_t>(s.loops) * static_cast<size_t>(s.connections);
  for (int i = 0; i < s.shards; i++) {
    shards.push_back(std::make_unique<TestShard>(static_cast<uint32_t>(i), all));
  }
  for (int i = 0; i < s.loops; i++) loops.push_back(std::make_unique<StressLoop>(*this, i));
}

void World::run() {
  Watchdog watchdog([this] { return progress(); }, [this] { return dump(); });
  std::atomic<bool> collecting{shape.collector};
  std::vector<std::thread> threads;
  // It hands leftovers to the loops in turn, and ends before them, so that none of it is lost.
  std::thread collector([&] {
    if (!shape.collector) return;
    std::mt19937_64 choice(shape.seed);
    for (uint64_t n = 0; unfinished.load() != 0; n++) {
      TestShard& shard = *shards[choice() % shards.size()];
      Mailbox& helper = *loops[n % loops.size()];
      const bool gives_up = choice() % 2 == 0;
      if (!(gives_up ? lock_after_readers(shard.lock, 1, helper)
                     : lock_after_readers(shard.lock))) {
        sched_yield();
        continue;
      }
      ASSERT(!shard.inside);
      shard.inside = true;
      interleave();
      if (n % 64 == 0) sched_yield();  // so that work arrives meanwhile
      shard.inside = false;
      shard.lock.unlock_to(helper);
    }
  });
  for (auto& loop : loops) {
    threads.emplace_back([&loop] { loop->run(); });
  }
  for (std::thread& thread : threads) thread.join();
  collector.join();

  int64_t sum = 0;
  for (auto& shard : shards) {
    ASSERT(!shard->lock.held() && shard->lock.word() < ShardLock::kWriter);
    sum += shard->sum;
  }
  ASSERT_EQ(sum, 0);
}

uint64_t World::progress() const {
  uint64_t sum = 0;
  for (auto& loop : loops) sum += loop->done.load(std::memory_order_relaxed);
  return sum;
}

std::string World::dump() const {
  std::string text = "words:";
  for (auto& shard : shards) {
    const uint32_t word = shard->lock.word();
    text += ' ' + std::to_string(shard->lock.id()) + '=';
    if (word & ShardLock::kHeld) text += 'H';
    if (word & ShardLock::kGrants) text += 'G';
    if (word & ShardLock::kQueue) text += 'Q';
    if (word & ShardLock::kDrain) text += 'D';
    text += std::string(word / ShardLock::kReader, 'R');
  }
  for (size_t i = 0; i < loops.size(); i++) {
    text += "\nloop " + std::to_string(i) + ": done " + std::to_string(loops[i]->done.load()) +
            ", sleeps " + std::to_string(loops[i]->sleeps()) + ", wakes " +
            std::to_string(loops[i]->wakes());
  }
  return text;
}

// Over all loops of one shape: a shape takes about 0.3 s at most in either build.
constexpr int kOperations = kStressBuild ? 24'000 : 160'000;

double stress_seconds() {
  const char* text = getenv("COBNUT_STRESS_SECONDS");
  return text != nullptr ? atof(text) : 0;
}

DOCTEST_TEST_CASE("stress: sums, order and exclusion hold for every number of loops and shards") {
  const auto end =
      std::chrono::steady_clock::now() + std::chrono::duration<double>(stress_seconds());
  uint64_t seed = 1;
  do {
    for (int loops : {1, 2, 3, 8}) {
      for (int shards : {2, 3, 16, 64}) {
        World({.loops = loops,
               .shards = shards,
               .connections = 4 + 16 * static_cast<int>(seed % 2),
               .operations = kOperations / loops,
               .seed = seed,
               .collector = shards % 2 == 0})
            .run();
        seed++;
      }
    }
  } while (std::chrono::steady_clock::now() < end);
}

}  // namespace
}  // namespace cobnut
