#include "executor/locks/all_shards_lock.h"

#include "executor/locks/shard_guard.h"

namespace cobnut {

ShardsHold::ShardsHold(Server& server) : server_(server) {
  for (Shard* shard : server.shards) locks.push_back(&shard->lock);
  runs_on = server.loops[0];
}

bool ShardsHold::wait(std::chrono::milliseconds most) {
  std::unique_lock<std::mutex> lock(mutex_);
  return changed_.wait_for(lock, most, [this] { return held_; });
}

void ShardsHold::let_go() {
  const std::unique_lock<std::mutex> lock(mutex_);
  over_ = true;
  if (held_) resume();
}

// Called again after let_go(): then the shards are left.
void ShardsHold::execute(LoopPort&) {
  const std::unique_lock<std::mutex> lock(mutex_);
  if (over_) return;
  advance_clocks(server_.shards.all());
  held_ = rests = awaits_resume = true;
  changed_.notify_one();
}

}  // namespace cobnut
