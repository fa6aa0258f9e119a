#include "executor/held_shards.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "executor/waits/key_waits.h"

namespace cobnut {

int64_t advance_clocks(std::span<Shard* const> shards) {
  int64_t clock_ms = monotonic_clock_ms();
  for (const Shard* shard : shards) clock_ms = std::max(clock_ms, shard->keyspace.clock_ms());
  const Moment now = moment_at(clock_ms);
  for (Shard* shard : shards) shard->keyspace.set_time(now);
  return now.unix_ms;
}

HeldShards::HeldShards(Server& server, std::span<Shard* const> shards, LoopPort* loop)
    : server_(server), shards_(shards), loop_(loop), entered_(try_enter_shards(server, shards)) {
  if (entered_) effects_.begin(server_.change_listeners, shards_);
}

HeldShards::~HeldShards() {
  if (!entered_) return;
  if (loop_ != nullptr) serve_waiting(server_, shards_, effects_.if_begun());
  effects_.finish();
  if (loop_ == nullptr) {
    leave_shards(server_, shards_);
    return;
  }
  for (Shard* shard : shards_) {
    shard->publish_all_memory();
    shard->leave(*loop_);
  }
}

// ---- all shards, on a loop

namespace {

class AllShardsJob final : public MultiShardJob {
 public:
  AllShardsJob(Server& server, std::function<void()> f) : server_(server), f_(std::move(f)) {
    for (Shard* shard : server.shards) locks.push_back(&shard->lock);
  }
  void deliver() override { submit(this, *server_.loops[0]); }
  void execute(LoopPort&) override {
    advance_clocks(server_.shards.all());
    f_();
  }
  void finished(LoopPort&) override {
    ended_.set_value();
    delete this;
  }
  std::future<void> end() { return ended_.get_future(); }

 private:
  Server& server_;
  const std::function<void()> f_;
  std::promise<void> ended_;
};

}  // namespace

std::future<void> run_with_all_shards(Server& server, std::function<void()> f) {
  auto* const job = new AllShardsJob(server, std::move(f));
  std::future<void> end = job->end();
  server.loops[0]->post(job);
  return end;
}

// ---- threads that load data

bool try_enter_shards(const Server& server, std::span<Shard* const> shards) {
  for (size_t i = 0; i < shards.size(); i++) {
    if (shards[i]->lock.try_enter()) continue;
    leave_shards(server, shards.first(i));
    return false;
  }
  advance_clocks(shards);
  return true;
}

void enter_shards(const Server& server, std::span<Shard* const> shards) {
  while (!try_enter_shards(server, shards)) std::this_thread::yield();
}

void leave_shards(const Server& server, std::span<Shard* const> shards) {
  for (Shard* shard : shards) {
    shard->publish_all_memory();
    shard->lock.leave_to(*server.loops[shard->lock.id() % server.loops.size()]);
  }
}

}  // namespace cobnut
