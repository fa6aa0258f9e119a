#include "commands/server/peer_stats.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "cluster/key_migration/key_migrator.h"
#include "config/console_address.h"
#include "metrics/failover_stats.h"
#include "server_state/backup_state.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/cluster_state.h"
#include "server_state/failover_group.h"
#include "server_state/slot_migrations.h"

namespace cobnut {
namespace {

void gather_backups(const Server& server, ServerStats::Cluster& node) {
  const auto add = [](std::string& list, const std::string& item) {
    list += (list.empty() ? "" : ",") + item;
  };
  const BackupStats backups = server.backups.stats();
  for (const BackupStats::Copy& copy : backups.copies)
    add(node.copies_behind, formatted("{}={}", copy.id, copy.behind_bytes));
  for (const std::string& id : backups.waits_for) add(node.waits_for, id);
  node.roster = backups.roster;
  node.backups_missing = backups.backups_missing;
  node.other_backup_counts = backups.other_backup_counts;
  node.is_settled = backups.is_settled;
  node.is_whole = backups.is_whole;
  node.replies_without_backup = server.backups.replies_without_backup.load();
}

PeerRole role_in_group(const PeerView& peer, const GroupView& view) {
  if (&peer == view.master_peer()) return PeerRole::kMaster;
  if (peer.only_votes) return PeerRole::kVoter;
  return peer.has_link || (peer.is_member && view.master) ? PeerRole::kReplica : PeerRole::kNone;
}

// The master knows what each replica has acknowledged. Another member can only compare two offsets
// that it has heard at different times.
uint64_t lag_of_replica(const PeerView& replica, const PeerView& master,
                        const BackupStats& backups) {
  const auto copy = std::ranges::find(backups.copies, replica.id, &BackupStats::Copy::id);
  if (master.is_myself && copy != backups.copies.end()) return copy->behind_bytes;
  return master.offset - std::min(master.offset, replica.offset);
}

PeerStats peer_stats_of(const PeerView& peer, const GroupView& view, const BackupStats& backups) {
  const uint16_t port = peer.port != 0 ? peer.port : peer.tls_port;
  PeerStats stats{.address = host_and_port(peer.host, port),
                  .host = peer.host,
                  .id = peer.id,
                  .port = port,
                  .role = role_in_group(peer, view),
                  .is_myself = peer.is_myself,
                  .is_member = peer.is_member,
                  .is_reachable = peer.is_reachable || peer.is_myself,
                  .is_in_sync = peer.is_in_sync,
                  .differences = peer.differences,
                  .refusal = printable(peer.refusal)};
  if (stats.role == PeerRole::kReplica && view.master)
    stats.lag_bytes = lag_of_replica(peer, *view.master_peer(), backups);
  return stats;
}

// Turns a member's view of its failover group into the figures that operators see.
FailoverStats group_stats_of(const GroupView& view, const BackupStats& backups,
                             NodeReadiness readiness) {
  FailoverStats stats{.state = name_of(view.state),
                      .waits_for = printable(view.waits_for),
                      .risk = printable(view.risk),
                      .epoch = view.epoch,
                      .members = view.members,
                      .majority = view.majority,
                      .can_lose_one = view.can_lose_one,
                      .is_ready = readiness == NodeReadiness::kReady && !view.has_blocked_port &&
                                  view.state != GroupView::State::kNoMajority};
  for (const PeerView& peer : view.peers) stats.peers.push_back(peer_stats_of(peer, view, backups));
  if (view.master) stats.master = stats.peers[*view.master].address;
  return stats;
}

}  // namespace

void gather_replication(const Server& server, ServerStats& stats) {
  if (server.replication.replication == nullptr) return;
  const ReplicationStats now = server.replication.replication->stats();
  const Options& options = server.options.current();
  stats.replication_id = now.id;
  stats.second_replication_id = now.second_id;
  stats.replication_offset = now.offset;
  stats.second_replication_offset = now.second_offset;
  stats.stop_left_ms = now.stop_left_ms;
  const BackupStats backups = server.backups.stats();
  stats.min_backups = backups.floor;
  stats.is_without_backup = backups.is_alone;
  stats.master_commands_failed = now.failed_commands;
  stats.master_commands_doubtful = now.doubtful_commands;
  // In the order of ReplicaState.
  constexpr const char* kStates[] = {"wait_bgsave", "send_bulk", "online"};
  for (const ReplicaStats& replica : now.replicas) {
    stats.replicas.push_back({.address = replica.address,
                              .state = kStates[static_cast<size_t>(replica.state)],
                              .port = replica.port,
                              .offset = std::max<int64_t>(replica.offset, 0),
                              .lag_s = replica.silent_ms / 1000});
    stats.replicas_good +=
        replica.has_keys() && replica.silent_ms <= options.min_replicas_max_lag * 1000;
  }
  stats.replicas_wanted = options.min_replicas_to_write;
  stats.failover_state = now.handover;
  stats.has_backlog = now.has_backlog;
  stats.backlog_begin = now.backlog_begin;
  stats.backlog_bytes = now.backlog_bytes;
  stats.backlog_size = options.repl_backlog_size;
  stats.backlog_memory = now.backlog_memory;
  stats.backlog_disk_bytes = now.backlog_disk_bytes;
  if (!now.replicas.empty())
    stats.replicas_memory = now.backlog_memory - std::min(now.backlog_memory, stats.backlog_size);
  const ReplicationCounts& counts = server.replication.counts;
  stats.syncs_full = counts.syncs_full.load();
  stats.syncs_partial = counts.syncs_partial.load();
  stats.spare_batches = counts.spare_batches.load();
  stats.syncs_refused = counts.syncs_refused.load();
  stats.replication_input_bytes = counts.input_bytes.load();
  stats.replication_output_bytes = counts.output_bytes.load();
  if (now.link == LinkState::kNone) return;
  // Sentinel ignores the reply to a promotion, but never chooses a replica with the priority 0.
  const int64_t priority = server.replication.refuses_promotion() ? 0 : options.replica_priority;
  stats.replica = {.master_host = now.master_host,
                   .master_port = now.master_port,
                   .master_silent_s = now.silent_s,
                   .link_down_s = now.down_s,
                   .link_is_up = now.link == LinkState::kConnected,
                   .syncs = now.link == LinkState::kSync,
                   .read_offset = now.read_offset,
                   .sync_bytes = now.sync_bytes,
                   .sync_read_bytes = now.sync_read_bytes,
                   .sync_silent_s = now.sync_silent_s,
                   .priority = priority,
                   .read_only = options.replica_read_only,
                   .announced = options.replica_announced,
                   .link_errors = now.link_errors,
                   .has_diverged = now.has_diverged};
}

void gather_cluster(const Server& server, ServerStats& stats) {
  if (server.cluster.migrator != nullptr) stats.migrate_links = server.cluster.migrator->links();
  if (!server.cluster.has_bus()) return;
  const BusStats bus = server.cluster.cluster->bus_stats();
  stats.cluster_links = bus.links.size();
  stats.cluster_link_bytes = bus.queued_bytes;
  stats.cluster.serves = !server.cluster.is_down.load() &&
                         monotonic_clock_ms() < server.cluster.serves_until_ms.load();
  gather_backups(server, stats.cluster);
  if (const SlotMigrations* slot_migrator = server.cluster.cluster->slot_migrator())
    stats.cluster.moves = slot_migrator->active();
  if (const ClusterSecret* secret = server.cluster.cluster->secret()) {
    stats.cluster.secrets = secret->keys().size();
    stats.cluster.logins_refused = secret->logins_refused.load();
    stats.cluster.logins_failed = secret->logins_failed.load();
  }
  const Options& options = server.options.current();
  if (server.has_http_port.load()) stats.cluster.console_ip = console_ip(options);
  if (!stats.cluster.console_ip.empty())
    stats.cluster.console_port = static_cast<uint64_t>(options.http_port);
}

void gather_group(const Server& server, ServerStats& stats) {
  if (server.cluster.group == nullptr) return;
  const FailoverGroup::View view = server.cluster.group->view();
  stats.failover = group_stats_of(*view, server.backups.stats(), server.cluster.readiness.load());
  if (server.settings.unapplied.load() > 0) {
    stats.failover->is_ready = false;
    if (stats.failover->waits_for.empty())
      stats.failover->waits_for = "A shared setting is not in force here. CONFIG ORIGINS says why";
  }
  if (view->is_failing_over) stats.failover_state = "failover-in-progress";
}

}  // namespace cobnut
