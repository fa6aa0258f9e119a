// The state that the loader, writer, follower and mirror threads of one map share.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/worker.h"
#include "executor/locks/shard_guard.h"
#include "executor/remove_key.h"
#include "executor/stores/mirrored_rows.h"
#include "server_state/server.h"
#include "store/store_health.h"
#include "store/store_link.h"
#include "store/table_columns.h"
#include "store/tenure.h"

namespace cobnut::store {

struct StoreContext {
  Server& server;
  Store& store;
  Tenure& tenure;
  StoreProgram program{store.source, store.name};
  StoreHealth health{store.name};
  std::atomic<bool> stops{false};
  TableColumns columns;
  // Whether the store reports its changes, and the reset with which that stream began has ended.
  std::atomic<bool> has_stream{false};
  Worker loader_threads, follower_thread, mirror_thread;

  // A master without slots follows a mirrored table too, to know the keys of its first slot (F19).
  bool awaits_slots() const {
    return store.mirror != nullptr && server.lifecycle.has_data() && server.cluster.shows_slots() &&
           !server.replication.is_replica.load() && !server.cluster.is_down.load() &&
           !server.has_slots();
  }

  // Locks the shard and runs f(Shard&, MapNumber, Effects*). Returns false without running `f` if
  // the store is no longer in force, or is stopping.
  template <typename F>
  bool with_own_shard(size_t index, F f) {
    bool is_in_force = false;
    const auto run = [&](Effects* effects) {
      const MapNumber map = server.maps.in_force().find(store.name);
      is_in_force = server.stores.of(map) == &store;
      if (is_in_force) f(*server.shards[index], map, effects);
    };
    if (!stops.load()) with_shard(server, index, run, &stops);
    return is_in_force;
  }
  // Like with_own_shard(), for an `f` that changes keys. It also returns false without running `f`
  // if the role has ended, or while writes are paused.
  template <typename F>
  bool change_own_shard(size_t index, uint64_t role_epoch, F f) {
    bool may = false;
    const auto change = [&](Shard& shard, MapNumber map, Effects* effects) {
      may = server.replication.role_epoch.load() == role_epoch &&
            !server.pauses_writes(shard.keyspace.clock_ms());
      if (may) f(shard, map, effects);
    };
    return with_own_shard(index, change) && may;
  }
  // Removes a key from memory because it may differ from its row. REQUIRES: its shard is held.
  void forget(Shard& shard, const Key& key, Effects* effects) {
    if (!store.source.follows) return remove_key(server, 0, key, effects, Notifies::kNo);
    drop_row(shard, key);
  }
  // Like forget(), when no unsent change stands for the key any more. A mirror keeps it (F16).
  void forget_write(Shard& shard, const Key& key, Effects* effects) {
    if (!disown_write(server, store, key)) forget(shard, key, effects);
  }
};

}  // namespace cobnut::store
