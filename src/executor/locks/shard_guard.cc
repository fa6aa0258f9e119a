#include "executor/locks/shard_guard.h"

#include <atomic>
#include <memory>
#include <utility>

#include "executor/key_serving.h"
#include "shard/late_lock.h"

namespace cobnut {
namespace {

// A place in the queue of a shard, for a thread that is no loop. Only a loop can take that place.
struct PlaceInQueue {
  std::atomic<bool> is_decided{false};  // by the loop that takes it, or the thread that gives up
  std::atomic<LateLock*> entry{nullptr};

  bool take_shard() const { return entry.load() != nullptr && entry.load()->take(); }
  // REQUIRES: the caller has locked the shard in another way.
  void give_up() {
    if (!is_decided.exchange(true)) return;
    while (entry.load() == nullptr) std::this_thread::yield();
    ASSERT(entry.load()->give_up());
  }
};

// A shard whose queue never ends is never free, so the thread joins that queue after a while. It
// also keeps trying by itself, because the loop may be busy or stop.
void await_shard(Server& server, size_t index) {
  constexpr std::chrono::microseconds kBusyPause{20};
  constexpr uint64_t kPausesBeforeQueue = 25;  // about 2 ms, with the slack of the kernel's timers
  const std::span<Shard* const> one = server.shards.all().subspan(index, 1);
  ShardLock& lock = one[0]->lock;
  std::shared_ptr<PlaceInQueue> place;
  for (uint64_t pauses = 0; !try_lock_shards(server, one); pauses++) {
    if (place != nullptr && place->take_shard()) {
      advance_clocks(one);
      return;
    }
    if (place == nullptr && pauses >= kPausesBeforeQueue && lock.has_queued_work()) {
      place = std::make_shared<PlaceInQueue>();
      Mailbox& loop = *server.loops[index % server.loops.size()];
      loop.post_call([&server, &lock, &loop, place] {
        if (server.lifecycle.phase() == Phase::kServing && !place->is_decided.exchange(true))
          place->entry.store(LateLock::ask(lock, loop));
      });
    }
    std::this_thread::sleep_for(kBusyPause);
  }
  if (place != nullptr) place->give_up();
}

}  // namespace

ShardGuard::ShardGuard(Server& server, size_t index)
    : server_(server),
      shards_(server.shards.all().subspan(index, 1)),
      loop_(nullptr),
      locked_(true) {
  await_shard(server, index);
  effects_.begin(server_.change_listeners, shards_);
}

ShardGuard::ShardGuard(Server& server, std::span<Shard* const> shards, Mailbox* loop)
    : server_(server), shards_(shards), loop_(loop), locked_(try_lock_shards(server, shards)) {
  if (locked_) effects_.begin(server_.change_listeners, shards_);
}

ShardGuard::~ShardGuard() {
  if (!locked_) return;
  if (loop_ != nullptr) serve_waiting(server_, shards_, effects_.if_begun());
  effects_.finish();
  if (loop_ == nullptr) {
    unlock_shards(server_, shards_);
    return;
  }
  for (Shard* shard : shards_) {
    shard->publish_all_memory();
    shard->unlock(*loop_);
  }
}

// ---- several shards, on a loop

namespace {

class LockedShardsJob final : public MultiShardJob {
 public:
  LockedShardsJob(Server& server, std::span<Shard* const> shards, std::function<void()> f)
      : server_(server), shards_(shards), f_(std::move(f)) {
    for (Shard* shard : shards) locks.push_back(&shard->lock);
  }
  void deliver() override { submit(this, *server_.loops[0]); }
  void execute(Mailbox&) override {
    advance_clocks(shards_);
    f_();
  }
  void finished(Mailbox&) override {
    ended_.set_value();
    delete this;
  }
  std::future<void> end() { return ended_.get_future(); }

 private:
  Server& server_;
  const std::span<Shard* const> shards_;
  const std::function<void()> f_;
  std::promise<void> ended_;
};

}  // namespace

std::future<void> run_with_all_shards(Server& server, std::function<void()> f) {
  return run_with_shards(server, server.shards.all(), std::move(f));
}

std::future<void> run_with_shards(Server& server, std::span<Shard* const> shards,
                                  std::function<void()> f) {
  auto* const job = new LockedShardsJob(server, shards, std::move(f));
  std::future<void> end = job->end();
  server.loops[0]->post(job);
  return end;
}

}  // namespace cobnut
