#include "executor/held_shards.h"

#include <utility>

#include "executor/key_serving.h"

namespace cobnut {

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

}  // namespace cobnut
