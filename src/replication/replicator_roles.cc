// The role of a Replicator: how it changes, and what clients may do in each.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/random.h"
#include "executor/home_loop.h"
#include "executor/locks/shard_guard.h"
#include "replication/replicator.h"
#include "server_state/archive.h"
#include "server_state/client_dismissal.h"
#include "server_state/stores.h"

namespace cobnut::replication {

// ---- roles. REQUIRES: all shards are held, or no loop runs.

void Replicator::change_role(bool is_replica) {
  ReplicationState& state = server_.replication;
  if (is_replica && server_.archive != nullptr) server_.archive->note_demotion();
  state.role_epoch.fetch_add(1);
  state.is_replica.store(is_replica);
  log::set_replica(is_replica);
  for (Shard* shard : server_.shards) shard->keyspace.leave_expiry_to_master(is_replica);
  const MutexLock lock(mutex_);
  judge();
}

void Replicator::follow_options(const Options& options) {
  const MutexLock lock(mutex_);
  rules_ = {.read_only = options.replica_read_only,
            .serves_stale = options.replica_serve_stale_data,
            .is_member = options.has_failover_group(),
            .only_votes = options.failover_vote_only,
            .replicas_least = options.min_replicas_to_write,
            .lag_most_ms = options.min_replicas_max_lag * 1000};
  judge();
}

void Replicator::judge() {
  ReplicationState& state = server_.replication;
  const Rules rules = rules_;
  const bool is_replica = state.is_replica.load();
  if (is_replica && !rules.read_only) local_expiry_.begin();
  state.is_read_only.store(is_replica && rules.read_only);
  const auto good = std::ranges::count_if(stats_.replicas, [&](const ReplicaStats& replica) {
    return replica.has_keys() && replica.silent_ms <= rules.lag_most_ms;
  });
  state.lacks_replicas.store(!is_replica && rules.lag_most_ms > 0 && good < rules.replicas_least);
  server_.write_guards.set(WriteGuard::kReplication,
                           state.is_read_only.load() || state.lacks_replicas.load());
  const bool is_stale = is_replica && stats_.link != LinkState::kConnected;
  state.refuses_stale.store(is_stale && !rules.serves_stale);
  // A member of a failover group refuses requests by the same pause. set_serving() begins it when
  // the member goes down, which may happen just before it ends here.
  const auto is_down = [&] { return rules.is_member && server_.cluster.is_down.load(); };
  if (state.refuses_stale.load() || rules.only_votes || is_down())
    return server_.pauses.begin(PauseReason::kStaleData);
  server_.pauses.end(PauseReason::kStaleData);
  if (!is_down()) return;
  server_.pauses.begin(PauseReason::kStaleData);
  server_.resume_clients();
}

bool Replicator::follow(const std::string& host, int64_t port) {
  return follow({.host = host, .port = port, .has_consent = true});
}

void Replicator::follow_node(const std::string& id, const std::string& host, int64_t port) {
  follow({.host = host, .port = port, .id = id});
}

// Returns the master that this server follows, or nullopt if this server is a master.
std::optional<MasterLink::Master> Replicator::followed() const {
  if (stats_.link == LinkState::kNone) return std::nullopt;
  return MasterLink::Master{
      .host = stats_.master_host, .port = stats_.master_port, .id = stats_.master_id};
}

void Replicator::show_link_down() {
  if (stats_.link == LinkState::kConnected) stats_.down_s = 0;
  stats_.link = LinkState::kConnect;
}

// Returns the time at which this replica lost its master, or 0 if it never had one. The old link
// may predate a promotion that this thread has skipped, so stats_ decides.
int64_t Replicator::link_broke_ms(int64_t now_ms) const {
  const MutexLock lock(mutex_);
  return link_ == nullptr || stats_.down_s < 0 ? 0 : link_->broke_ms(now_ms);
}

bool Replicator::follow(const MasterLink::Master& master) {
  const bool was_master = !server_.replication.is_replica.load();
  bool is_other_node = false;
  {
    const MutexLock lock(mutex_);
    const bool is_same = stats_.master_host == master.host && stats_.master_port == master.port &&
                         stats_.master_id == master.id;
    const bool ends_refusal =
        master.has_consent && stats_.link != LinkState::kConnected && loader_.refuses_master();
    if (!was_master && is_same && !ends_refusal) return false;
    is_other_node = !master.id.empty() && stats_.master_id != master.id;
    if (was_master) has_history_ = false;  // until the thread knows the last offset
    show_link_down();
    stats_.master_host = master.host;
    stats_.master_port = master.port;
    stats_.master_id = master.id;
  }
  change_role(true);
  if (server_.cluster.group != nullptr && was_master && !master.id.empty())
    dismiss_clients(server_);
  if (!was_master && is_other_node) dismiss_clients_of_replica(server_);
  for (const auto& client : server_.clients.all()) {
    if (was_master) wake_client(*client, UnblockReason::kRoleChanged);
  }
  show_master(formatted("{} {}", master.host, master.port));
  if (!master.host.empty())
    log::info("replication", "this server is a replica of {}:{} from now on", master.host,
              master.port);
  post_role({master});
  return true;
}

void Replicator::lead() {
  if (!server_.replication.is_replica.load()) return;
  // Each promotion notes the history that it continues, also if nobody has named its succession.
  Stores& stores = server_.stores;
  stores.note_promotion(stores.promotion_in(server_.replication.role_epoch.load() + 1).succession);
  offset_.store(applier_.offset());
  change_role(false);  // first, so that the old link can't rename the history any more
  local_expiry_.end();
  applier_.forget_divergence();
  bool has_history = false;
  {
    const MutexLock lock(mutex_);
    stats_.link = LinkState::kNone;
    stats_.down_s = -1;
    has_history = has_history_;
    has_history ? continue_history(random_hex(kIdDigits)) : set_history("");
  }
  if (has_history) sender_.begin_leading();
  show_master("");
  dismiss_clients_of_replica(server_);
  log::info("replication", "MASTER MODE enabled: this server is a master from now on");
  post_role({.has_history = has_history});
}

// CONFIG GET and CONFIG REWRITE tell the role that the server has now.
void Replicator::show_master(const std::string& replicaof) {
  static_cast<void>(server_.options.update([&](Options& options) -> Status {
    options.replicaof = replicaof;
    return Ok{};
  }));
}

void Replicator::post_role(Role role) {
  role.role_epoch = server_.replication.role_epoch.load();
  if (role.master) role.master->role_epoch = role.role_epoch;
  post_call([this, role = std::move(role)] {
    next_role_ = role;
    settle_role();
  });
}

// ---- roles, on the replication thread

// Switches to the pending role, once all that the old master sent is applied or dropped.
void Replicator::settle_role() {
  if (!next_role_ || !applier_.is_idle()) return;
  const Role role = *std::exchange(next_role_, std::nullopt);
  // A newer role change is pending.
  if (role.role_epoch != server_.replication.role_epoch.load()) return;
  role.master ? begin_link(*role.master) : begin_leading(role.has_history);
  publish_stats();
}

// The replicas of a replica stay connected: the next master may go on with the same history.
void Replicator::begin_link(MasterLink::Master master) {
  const bool was_master = link_ == nullptr;
  sender_.follow();
  if (was_master) {
    applier_.set_offset(sender_.offset());
    const MutexLock lock(mutex_);
    has_history_ = sender_.counts();
  }
  tell_history();
  if (was_master || history().empty()) sender_.close_replicas("this server has another master");
  const MasterLink::Parts parts = {server_, loop_, *this, applier_, loader_, backup_hooks_};
  MasterLink::Home& home = *this;
  const int64_t now_ms = monotonic_clock_ms();
  link_ = std::make_unique<MasterLink>(home, parts, std::move(master), link_broke_ms(now_ms));
  link_->tick(now_ms);
}

void Replicator::begin_leading(bool has_history) {
  link_.reset();
  tell_history();
  sender_.close_replicas("the replication id has changed");
  sender_.lead(has_history);
}

// ---- FAILOVER

// REQUIRES: all shards are held, as for abort_failover().
Bytes Replicator::hand_over(const FailoverRequest& failover) {
  DEBUG_ASSERT(server_.shards.are_all_held());
  if (server_.replication.is_replica.load()) return err::kFailoverOnReplica;
  const MutexLock lock(mutex_);
  if (failover_.state() != FailoverCommand::State::kNone) return err::kFailoverRuns;
  const Bytes refused = FailoverCommand::refusal(failover, stats_.replicas);
  if (!refused.empty()) return refused;
  failover_.begin(failover, monotonic_clock_ms());
  server_.pauses.begin(PauseReason::kFailover);
  server_.stores.batches.begin_wait(monotonic_clock_ms());
  for (Shard* shard : server_.shards) shard->keyspace.leave_expiry_to_master(true);
  return {};
}

Bytes Replicator::abort_failover() {
  DEBUG_ASSERT(server_.shards.are_all_held());
  {
    const MutexLock lock(mutex_);
    if (failover_.state() == FailoverCommand::State::kNone) return err::kFailoverNone;
  }
  end_failover();
  return {};
}

// If the chosen replica has failed to take over, this server becomes the master again.
// REQUIRES: all shards are held.
void Replicator::end_failover() {
  DEBUG_ASSERT(server_.shards.are_all_held());
  bool begun = false;
  {
    const MutexLock lock(mutex_);
    begun = failover_.state() == FailoverCommand::State::kHandsOver;
    failover_.end();
  }
  if (begun) {
    server_.stores.note_promotion(Succession::kAll);
    lead();
  }
  const bool is_replica = server_.replication.is_replica.load();
  for (Shard* shard : server_.shards) shard->keyspace.leave_expiry_to_master(is_replica);
  server_.pauses.end(PauseReason::kFailover);
  server_.resume_clients();
}

// The outcome of a store's batch still advances the offset (O26).
void Replicator::advance_failover(int64_t now_ms) {
  if (server_.stores.batches.are_awaited(now_ms)) return;
  if (server_.pauses.has(PauseReason::kFailover)) sender_.read_changes();
  std::optional<ReplicaStats> chosen;
  {
    const MutexLock lock(mutex_);
    chosen = failover_.choose(stats_.replicas, sender_.offset(), now_ms);
    if (!chosen && !failover_.is_late(now_ms)) return;
  }
  if (chosen) {
    log::info("replication", "Failover target {}:{}: {}, failing over.", chosen->address,
              chosen->port,
              chosen->offset == sender_.offset() ? "it is synced" : "time out exceeded");
    post_with_all_shards(server_, [this, to = *chosen] {
      {
        const MutexLock lock(mutex_);
        if (failover_.state() != FailoverCommand::State::kHandsOver) return;  // ABORT came first
      }
      follow({.host = to.address, .port = to.port, .takes_over = true, .has_consent = true});
    });
  } else {
    log::info("replication", "Failover aborted: no replica caught up in time");
    post_with_all_shards(server_, [this] { abort_failover(); });
  }
}

void Replicator::handed_over(bool done) {
  log::info("replication", "{}",
            done ? "Failover complete" : "Failover failed: this server remains the master");
  if (done) {
    const MutexLock lock(mutex_);
    failover_.end();
  }
  post_with_all_shards(server_, [this] { end_failover(); });
}

}  // namespace cobnut::replication
