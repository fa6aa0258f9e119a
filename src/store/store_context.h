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
  // Whether the database is reporting its row changes to this map. After a reconnect, it turns true
  // only when all cached keys are invalidated, because changes may have been missed.
  std::atomic<bool> has_stream{false};
  Worker loader_threads, follower_thread, mirror_thread;

  // Returns true if the map mirrors a whole table, and this cluster master has no slots yet. The
  // node already follows the table's changes, so that it is ready for its first slot (F19).
  bool awaits_slots() const {
    return store.mirror != nullptr && server.lifecycle.has_data() && server.cluster.shows_slots() &&
           !server.replication.is_replica.load() && !server.cluster.is_down.load() &&
           !server.has_slots();
  }

  // Locks the shard and runs f(Shard&, MapNumber, Effects*). Returns false without running `f` if
  // the map no longer uses this store, or the store is stopping.
  template <typename F>
  bool with_own_shard(size_t index, F f) {
    bool is_in_force = false;
    const auto run = [&](Effects* effects) {
      const MapNumber map = server.maps.in_force().find(store.name);
      is_in_force = server.maps.store_of(map) == &store;
      if (is_in_force) f(*server.shards[index], map, effects);
    };
    if (!stops.load()) with_shard(server, index, run, &stops);
    return is_in_force;
  }
  // Like with_own_shard(), for an `f` that changes keys. It also returns false without running `f`
  // if the node's role has changed, or while writes are paused.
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
  // Like forget(), after the key's write has finished or was given up. A mirror (a full copy of a
  // table) must not lose keys, so it undoes the write in memory and reloads the row instead (F16).
  void forget_write(Shard& shard, const Key& key, Effects* effects) {
    if (!disown_write(server, store, key)) forget(shard, key, effects);
  }
  // Removes replicated metadata such as "columns:users" (for the prefix "columns:") if the map
  // "users" no longer has a store. REQUIRES: shard 0 is locked.
  void remove_records_of_gone_maps(Bytes prefix, Effects* effects) {
    for (const auto& [name, text] : server.replica_set_records.all(prefix)) {
      const MapNumber map = server.maps.in_force().find(Bytes(name).substr(prefix.size()));
      if (server.maps.store_of(map) == nullptr) server.replica_set_records.set(effects, name, {});
    }
  }
};

}  // namespace cobnut::store
