#include "executor/locks/shard_guard.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>

#include "base/assert.h"
#include "base/clock.h"
#include "shard/late_lock.h"
#include "shard/lock_checks.h"
#include "shard/ordered_lock.h"

namespace cobnut {

// ---- the duties

ShardGuard::ShardGuard(Server& server, std::span<Shard* const> shards, const GuardOptions& options)
    : server_(server), shards_(shards), options_(options) {
  DEBUG_ASSERT(are_held(shards));
  if (!options.keeps_time) advance_clocks(shards);
  effects_.begin(server.change_listeners, shards);
}

ShardGuard::~ShardGuard() {
  if (!is_finished_) finish();
}

AwaitedPositions ShardGuard::finish() {
  ASSERT(!is_finished_);
  is_finished_ = true;
  if (options_.serve != nullptr && std::ranges::any_of(shards_, &Shard::has_waiters))
    options_.serve(server_, shards_, effects());
  const AwaitedPositions needs = effects_.finish();
  for (Shard* shard : shards_)
    options_.keeps_slack ? shard->publish_memory() : shard->publish_all_memory();
  return needs;
}

int64_t advance_clocks_us(std::span<Shard* const> shards) {
  DEBUG_ASSERT(are_held(shards));
  int64_t clock_ms = monotonic_clock_ms();
  for (const Shard* shard : shards) clock_ms = std::max(clock_ms, shard->keyspace.clock_ms());
  const int64_t unix_us = wall_clock_us();
  for (Shard* shard : shards) shard->keyspace.set_time({clock_ms, unix_us / 1000});
  return unix_us;
}

int64_t advance_clocks(std::span<Shard* const> shards) { return advance_clocks_us(shards) / 1000; }

void publish_all_memory(std::span<Shard* const> shards) {
  for (Shard* shard : shards) shard->publish_all_memory();
}

// ---- try

static Mailbox& helper_loop_of(const Server& server, const ShardLock& lock) {
  return *server.loops[lock.id() % server.loops.size()];
}

bool try_lock_shards(const Server& server, std::span<Shard* const> shards) {
  constexpr int64_t kReadersUsMax = 2000;  // a batch takes some microseconds
  if (shards.size() == 1 && LockCount::of_this_thread() == 0) {
    ShardLock& lock = shards[0]->lock;
    return lock.try_lock() || lock_after_readers(lock, kReadersUsMax, helper_loop_of(server, lock));
  }
  for (size_t i = 0; i < shards.size(); i++) {
    if (shards[i]->lock.try_lock()) continue;
    unlock_shards(server, shards.first(i));
    return false;
  }
  return true;
}

void unlock_shards(const Server& server, std::span<Shard* const> shards, Mailbox* loop) {
  for (Shard* shard : shards)
    loop ? shard->unlock(*loop) : shard->lock.unlock_to(helper_loop_of(server, shard->lock));
}

// ---- wait

namespace {

// A place in the queue of a shard, for a thread that is no loop. Only a loop can take that place.
class PlaceInQueue {
 public:
  static std::shared_ptr<PlaceInQueue> request(Server& server, ShardLock& lock) {
    auto place = std::make_shared<PlaceInQueue>();
    Mailbox& loop = helper_loop_of(server, lock);
    loop.post_call([&server, &lock, &loop, place] {
      if (server.lifecycle.phase() == Phase::kServing && !place->is_decided_.exchange(true))
        place->job_.store(LateLock::ask(lock, loop));
    });
    return place;
  }

  bool take_shard() const { return job_.load() != nullptr && job_.load()->take(); }
  // False: its turn has come, so take_shard() succeeds now.
  bool give_up() {
    if (!is_decided_.exchange(true)) return true;
    while (job_.load() == nullptr) std::this_thread::yield();
    return job_.load()->give_up();
  }

 private:
  // Set by the loop that joins the queue, or by the thread that gives up.
  std::atomic<bool> is_decided_{false};
  std::atomic<LateLock*> job_{nullptr};
};

}  // namespace

// A shard whose queue never ends is never free, so the thread joins that queue after a while. It
// also keeps trying by itself, because the loop may be busy or stop.
bool lock_shards(Server& server, std::span<Shard* const> shards, const std::atomic<bool>* cancel) {
  DEBUG_ASSERT(holds_no_shard());
  constexpr std::chrono::microseconds kBusyPause{20};
  constexpr uint64_t kPausesBeforeQueue = 25;  // about 2 ms, with the slack of the kernel's timers
  ShardLock& first = shards[0]->lock;
  std::shared_ptr<PlaceInQueue> place;
  const auto lock = [&] {
    return shards.size() == 1 ? lock_after_readers(first) : try_lock_shards(server, shards);
  };
  for (uint64_t pauses = 0; !lock(); pauses++) {
    if (place != nullptr && place->take_shard()) return true;
    if (cancel != nullptr && cancel->load())
      return place != nullptr && !place->give_up() && place->take_shard();
    const bool may_queue = place == nullptr && shards.size() == 1 && pauses >= kPausesBeforeQueue;
    if (may_queue && first.has_queued_work()) place = PlaceInQueue::request(server, first);
    shards.size() == 1 ? std::this_thread::sleep_for(kBusyPause) : std::this_thread::yield();
  }
  if (place != nullptr) ASSERT(place->give_up());
  return true;
}

// ---- post

namespace {

class PostedFunction final : public MultiShardJob {
 public:
  PostedFunction(Mailbox& loop, std::span<Shard* const> shards, std::function<void()> f)
      : loop_(loop), f_(std::move(f)) {
    for (Shard* shard : shards) locks.push_back(&shard->lock);
  }
  void deliver() override { submit(this, loop_); }
  void execute(Mailbox&) override { f_(); }
  void finished(Mailbox&) override {
    ended_.set_value();
    delete this;
  }
  std::future<void> end() { return ended_.get_future(); }

 private:
  Mailbox& loop_;
  const std::function<void()> f_;
  std::promise<void> ended_;
};

}  // namespace

// One loop submits them all, so they keep their order.
std::future<void> post_locked(Server& server, std::span<Shard* const> shards,
                              std::function<void()> f) {
  Mailbox& loop = *server.loops[0];
  auto* const job = new PostedFunction(loop, shards, std::move(f));
  std::future<void> end = job->end();
  loop.post(job);
  return end;
}

}  // namespace cobnut
