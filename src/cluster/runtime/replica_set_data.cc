#include "cluster/runtime/replica_set_data.h"

#include <algorithm>

#include "base/log.h"
#include "command_api/changes/effects.h"
#include "executor/locks/shard_guard.h"
#include "executor/replay.h"

namespace cobnut::cluster {
namespace {

bool has_replica_set_data(const Server& server) {
  const auto has_keys = [](const Shard* shard) { return shard->keyspace.stats().keys.get() > 0; };
  const auto has_some = [](const auto& kind) {
    return kind->traits.belongs_to_replica_set && !kind->empty();
  };
  return std::ranges::any_of(server.shards, has_keys) ||
         std::ranges::any_of(server.side_data, has_some);
}

// By a command, so that the AOF gets its record.
void drop_all_keys(Server& server, Effects* effects) {
  const Bytes argv[] = {"flushdb"};
  const Result<std::string> ran = Replay(server).run_request(argv, 0, effects);
  if (!ran.ok()) log::warning("cluster", "cannot delete the keys: {}", ran.error());
  advance_clocks(server.shards.all());
}

}  // namespace

// The caller's effects may be those of an EXEC, and reach the stream only when that ends. The first
// records of the new replica set go there at once, and must come after these.
void drop_replica_set_data(Server& server, Effects* outer) {
  if (!has_replica_set_data(server)) return;
  log::info("cluster", "This node is no longer in its shard, so it drops the shard's data");
  ShardGuard guard(server, server.shards.all(), {.keeps_time = true});
  drop_all_keys(server, guard.effects());
  for (const std::unique_ptr<SideData>& kind : server.side_data) {
    if (kind->traits.belongs_to_replica_set) kind->clear(guard.effects());
  }
  guard.finish();
  server.search->follow();
  if (outer != nullptr) {
    for (Shard* shard : outer->shards()) shard->keyspace.set_recorder(outer);
  }
  if (server.aof.log == nullptr) return;
  if (const Status settled = server.aof.log->settle(); !settled.ok()) {
    log::warning("cluster", "the AOF may still hold the data of the former shard: {}",
                 settled.error());
  }
}

}  // namespace cobnut::cluster
