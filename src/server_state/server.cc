#include "server_state/server.h"

#include "server_state/cluster.h"
#include "server_state/compression.h"
#include "server_state/memory_curves.h"
#include "server_state/stores.h"

namespace cobnut {

Server::Server(Options initial, size_t loop_count)
    : pages(initial.memory_page_size),
      hot_keys(loop_count),
      options(std::move(initial), loop_count),
      owned_curves(std::make_unique<MemoryCurves>(*this)),
      owned_compression(std::make_unique<Compression>(*this)),
      counters(loop_count),
      stats(loop_count + 1),
      owned_stores(std::make_unique<Stores>(*this)) {}

Server::~Server() = default;

void Server::resume_clients() {
  for (LoopWaker* waker : wakers) waker->resume_clients();
}

void Server::positions_moved() {
  for (LoopWaker* waker : wakers) waker->positions_moved();
}

void Server::refuse_queued() {
  for (LoopWaker* waker : wakers) waker->refuse_queued();
}

bool Server::leads(int64_t now_ms) const {
  const Phase phase = lifecycle.phase();
  if ((phase != Phase::kServing && phase != Phase::kStopping) || !lifecycle.has_data() ||
      replication.is_replica.load())
    return false;
  if (!cluster.has_bus()) return true;
  if (cluster.is_down.load() || now_ms >= cluster.serves_until_ms.load() ||
      cluster.cluster->may_be_replaced())
    return false;
  return cluster.shows_slots() ? has_slots() : is_owned(cluster.slots.state(0));
}

bool Server::has_slots() const {
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (cluster.slots.state(slot) != SlotState::kElsewhere) return true;
  }
  return false;
}

bool Server::pauses_writes(int64_t now_ms) {
  return client_pause.kind_at(now_ms) != ClientPause::Kind::kNone ||
         pauses.now().has_any_of({PauseReason::kLogBehind, PauseReason::kReplicasBehind,
                                  PauseReason::kSaverBehind, PauseReason::kFailover,
                                  PauseReason::kClusterFailover});
}

bool Server::hands_over() const {
  return pauses.now().has_any_of({PauseReason::kFailover, PauseReason::kClusterFailover});
}

void Server::kill(ClientInfo& client) {
  client.kill();
  clients.remove(client.id);
  channels.drop_killed(client);
  if (kick) kick(client);
}

void Server::use_tier(std::shared_ptr<tier::Tier> opened) {
  tier = std::move(opened);
  for (Shard* shard : shards) shard->keyspace.use_tier(*tier);
  write_guards.set(WriteGuard::kTier, true);
}

uint64_t Server::used_memory() const { return budget.used() + sums.sizes().unpublished_bytes; }

size_t Server::query_memory_limit() const {
  const Options& current = options.current();
  if (current.maxmemory_queries != 0) return current.maxmemory_queries;
  return QueryBudget::default_limit(current.maxmemory, machine_bytes);
}

// One loop shares the budget with nobody, so it needs no slack.
void Server::follow_maxmemory() {
  if (counters.size() == 1) return;
  budget.share_slack(options.current().maxmemory, shards.size());
  for (Shard* shard : shards) shard->publish_all_memory();
}

void Server::follow_import_mode() {
  for (Shard* shard : shards) shard->keyspace.set_import_mode(options.current().import_mode);
}

uint64_t Server::commands_run() const {
  uint64_t run = 0;
  for (const LoopStats& loop : stats) run += loop.calls();
  return run;
}

}  // namespace cobnut
