#include "executor/locks/shard_locking.h"

#include <algorithm>
#include <thread>

#include "base/clock.h"
#include "shard/ordered_lock.h"

namespace cobnut {

int64_t advance_clocks(std::span<Shard* const> shards) {
  int64_t clock_ms = monotonic_clock_ms();
  for (const Shard* shard : shards) clock_ms = std::max(clock_ms, shard->keyspace.clock_ms());
  const Moment now = moment_at(clock_ms);
  for (Shard* shard : shards) shard->keyspace.set_time(now);
  return now.unix_ms;
}

bool try_enter_shards(const Server& server, std::span<Shard* const> shards) {
  const bool may_wait = shards.size() == 1 && HeldCount::of_this_thread() == 0;
  for (size_t i = 0; i < shards.size(); i++) {
    if (may_wait ? enter_after_readers(shards[i]->lock) : shards[i]->lock.try_enter()) continue;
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
