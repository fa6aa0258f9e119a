#include "executor/locks/all_shards_lock.h"

#include "executor/locks/shard_guard.h"

namespace cobnut {

AllShardsLock::AllShardsLock(Server& server) : server_(server) {
  for (Shard* shard : server.shards) locks.push_back(&shard->lock);
  runs_on = server.loops[0];
}

bool AllShardsLock::wait(std::chrono::milliseconds most) {
  std::unique_lock<std::mutex> lock(mutex_);
  return changed_.wait_for(lock, most, [this] { return held_; });
}

void AllShardsLock::unlock() {
  const std::unique_lock<std::mutex> lock(mutex_);
  over_ = true;
  if (held_) resume();
}

// Called again after unlock(): then the shards are unlocked.
void AllShardsLock::execute(Mailbox&) {
  const std::unique_lock<std::mutex> lock(mutex_);
  if (over_) return;
  advance_clocks(server_.shards.all());
  held_ = yields = awaits_resume = true;
  changed_.notify_one();
}

}  // namespace cobnut
