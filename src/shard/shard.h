// One shard: a contiguous range of hash slots, with a lock, the keys in these slots, and the count
// of the memory that they use. A thread must hold the lock to touch anything else (I1).
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"
#include "keyspace/compression/repacker.h"
#include "keyspace/keyspace.h"
#include "keyspace/listeners/waits.h"
#include "keyspace/listeners/watches.h"
#include "keyspace/maps/map_reassigner.h"
#include "memory/budget.h"
#include "shard/awaited_positions.h"
#include "shard/fetches.h"
#include "shard/outbox.h"
#include "shard/row_origins.h"
#include "shard/shard_lock.h"

namespace cobnut {

// What the shards of a process share.
struct ShardSetup {
  int databases;
  PagePool& pages;
  LargeAllocator& large;
  MemoryBudget& budget;
  int64_t now_ms;  // Unix
};

struct alignas(64) Shard {
  Shard(uint32_t id, uint32_t slots, const ShardSetup& setup)
      : budget(setup.budget),
        lock(id),
        keyspace(id * slots, slots, setup.databases, setup.pages, setup.large, setup.now_ms) {}

  // Sets the shard's time after locking. It never goes back, although loops read their clocks at
  // different times. `clock_ms` is monotonic. advance_clocks() does this for several shards.
  void advance_clock(int64_t clock_ms) {
    keyspace.set_time(timestamp_at(std::max(clock_ms, keyspace.clock_ms())));
  }
  // Tells the budget what the shard uses. It is called before unlocking, and before a command is
  // admitted against maxmemory. While the entries keep their size it only reads, so the cache line
  // stays shared. The growth of tables and of the wheel is then published with the next change, or
  // by background work.
  void publish_memory() {
    if (keyspace.entry_bytes() != entry_bytes.get()) publish_memory_except(budget.slack());
  }
  void publish_all_memory() { publish_memory_except(0); }
  // It holds back half of the slack, so that the shard may grow or shrink before the next time.
  void publish_memory_except(int64_t slack) {
    const auto bytes =
        static_cast<int64_t>(keyspace.used_bytes() + outbox.bytes() + origins.bytes());
    if (bytes < published_bytes || bytes > published_bytes + slack) {
      const int64_t told = std::max<int64_t>(bytes - slack / 2, 0);
      budget.publish(told - std::exchange(published_bytes, told));
    }
    unpublished_bytes.set(static_cast<uint64_t>(bytes - published_bytes));
    entry_bytes.set(keyspace.entry_bytes());
  }
  // Fetches the cache lines that a batch uses. It has no other effect, so the shard need not be
  // held.
  void prefetch_fields(LockMode mode) const {
    prefetch_for_writing(&lock);
    keyspace.prefetch_fields();
    if (mode == LockMode::kExclusive) keyspace.prefetch_counters();
  }
  // The table of waits listens while it is not empty. So this seldom reads its cache line.
  bool has_waiters() const { return keyspace.has_listeners() && !waits.empty(); }
  void unlock(Mailbox& me) {
    DEBUG_ASSERT(lock.held_by_this_thread());
    DEBUG_ASSERT(!keyspace.has_recorder());  // I19
    publish_memory();
    lock.unlock(me);
  }

  // What a holder uses as it unlocks shares the first cache line with the word of the lock.
  MemoryBudget& budget;
  int64_t published_bytes = 0;
  Counter unpublished_bytes;   // the slack that it uses (memory/budget.h)
  Counter entry_bytes;         // the entries without their tables. INFO reads it on any thread
  AwaitedPositions log_needs;  // after the last change; only while replies wait
  ShardLock lock;

  Keyspace keyspace;
  WatchTable watches{keyspace};
  WaitTable waits{keyspace};
  Fetches fetches{keyspace};
  Outbox outbox;
  RowOrigins origins;
  std::set<std::string> written_rows;  // until a request ends (executor/stores/own_writes.h)
  MapReassigner reassigner{keyspace};
  Repacker repacker{keyspace};
};

}  // namespace cobnut
