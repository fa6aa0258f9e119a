// One shard: a contiguous range of hash slots, with a lock, the keys in these slots, and a count of
// the memory that they use. A thread must hold the lock to touch any other member (I1).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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
#include "shard/pop_needs.h"
#include "shard/row_origins.h"
#include "shard/shard_lock.h"
#include "types/hash/hash_repacker.h"

namespace cobnut {

// The settings and allocators that all shards of a process share.
struct ShardSetup {
  int databases;
  PagePool& pages;
  LargeAllocator& large;
  MemoryBudget& budget;
  int64_t now_ms;  // current Unix time
};

struct alignas(64) Shard {
  Shard(uint32_t id, uint32_t slots, const ShardSetup& setup)
      : budget(setup.budget),
        lock(id),
        keyspace(id * slots, slots, setup.databases, setup.pages, setup.large, setup.now_ms) {}

  // Sets the shard's time after locking. The time never goes backwards, although loops read their
  // clocks at different moments. `clock_ms` is monotonic. advance_clocks() does this for several
  // shards.
  void advance_clock(int64_t clock_ms) {
    keyspace.set_time(timestamp_at(std::max(clock_ms, keyspace.clock_ms())));
  }
  // Reports the shard's memory use to the budget. It is called before unlocking, and before a
  // command is checked against maxmemory. If the entries' total size is unchanged it writes
  // nothing, so the cache line stays shared. Growth of the hash tables and the expiry wheel is then
  // reported with the next change, or by background work.
  void publish_memory() {
    if (keyspace.entry_bytes() != entry_bytes.get()) publish_memory_except(budget.slack());
  }
  void publish_all_memory() { publish_memory_except(0); }
  // Reports the shard's memory use to the budget, but may under-report by up to `slack` bytes. Each
  // report leaves out half of `slack`, so that the shard can grow or shrink before the next one is
  // needed.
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
  // Prefetches the cache lines of this shard that a batch uses. It has no other effect, so the
  // shard need not be held.
  void prefetch_fields(LockMode mode) const {
    prefetch_for_writing(&lock);
    keyspace.prefetch_fields();
    if (mode == LockMode::kExclusive) keyspace.prefetch_counters();
  }
  // Returns whether clients are blocked on keys of this shard. `waits` listens to the keyspace
  // while it is not empty, so checking for listeners first usually avoids reading its cache line.
  bool has_waiters() const { return keyspace.has_listeners() && !waits.empty(); }
  void unlock(Mailbox& me) {
    DEBUG_ASSERT(lock.held_by_this_thread());
    DEBUG_ASSERT(!keyspace.has_recorder());  // I19
    publish_memory();
    lock.unlock(me);
  }

  // -- The fields that unlock() uses come first, so that they share a cache line with the lock
  // word.
  MemoryBudget& budget;
  int64_t published_bytes = 0;
  // Bytes in use that are not yet reported to the budget (memory/budget.h).
  Counter unpublished_bytes;
  // Bytes of the entries, without the hash tables. INFO reads it from any thread.
  Counter entry_bytes;
  // The positions that the disk and the backups must reach to have this shard's last change. It is
  // updated only while replies wait for them.
  AwaitedPositions log_needs;
  ShardLock lock;

  Keyspace keyspace;
  WatchTable watches{keyspace};
  WaitTable waits{keyspace};
  Fetches fetches{keyspace};
  Outbox outbox;
  RowOrigins origins;
  std::unique_ptr<PopNeeds> pop_needs;  // nullptr until a plain pop needs it
  // Keys that are dropped from memory when the request that wrote them ends
  // (executor/stores/own_writes.h). In a mirror they get these earlier rows back.
  std::map<std::string, std::optional<StoreRow>> written_rows;
  MapReassigner reassigner{keyspace};
  Repacker repacker{keyspace};
  HashRepacker hash_repacker{keyspace};
};

}  // namespace cobnut
