#include "executor/locks/shard_locking.h"

#include <algorithm>
#include <thread>

#include "base/clock.h"
#include "shard/ordered_lock.h"

namespace cobnut {

int64_t advance_clocks(std::span<Shard* const> shards) {
  int64_t clock_ms = monotonic_clock_ms();
  for (const Shard* shard : shards) clock_ms = std::max(clock_ms, shard->keyspace.clock_ms());
  const Timestamp now = timestamp_at(clock_ms);
  for (Shard* shard : shards) shard->keyspace.set_time(now);
  return now.unix_ms;
}

bool try_lock_shards(const Server& server, std::span<Shard* const> shards) {
  const bool may_wait = shards.size() == 1 && LockCount::of_this_thread() == 0;
  for (size_t i = 0; i < shards.size(); i++) {
    if (may_wait ? lock_after_readers(shards[i]->lock) : shards[i]->lock.try_lock()) continue;
    unlock_shards(server, shards.first(i));
    return false;
  }
  advance_clocks(shards);
  return true;
}

void lock_shards(const Server& server, std::span<Shard* const> shards) {
  while (!try_lock_shards(server, shards)) std::this_thread::yield();
}

void unlock_shards(const Server& server, std::span<Shard* const> shards) {
  for (Shard* shard : shards) {
    shard->publish_all_memory();
    shard->lock.unlock_to(*server.loops[shard->lock.id() % server.loops.size()]);
  }
}

}  // namespace cobnut
