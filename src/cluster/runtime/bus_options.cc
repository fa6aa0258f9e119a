#include "cluster/runtime/bus_options.h"

#include <algorithm>

#include "acl/user.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "cluster/nodes_text.h"
#include "config/failover_options.h"
#include "config/option_checks.h"
#include "config/option_table.h"
#include "peer/login.h"
#include "rdb/crc64.h"
#include "server_state/lacked_maps.h"

namespace cobnut::cluster {
namespace {

constexpr uint64_t kQueuedBytesMax = 1 << 30;  // the limit if cluster-link-sendbuf-limit is 0
constexpr size_t kBesideMessage = 1 << 20;     // bytes allowed for the header and the channel
// Longer times are cut to this, so that sums and multiples of them cannot overflow.
constexpr int64_t kTimeMax = INT32_MAX;

uint16_t announced(int64_t option, int64_t real) {
  return static_cast<uint16_t>(option != 0 ? option : real);
}

// As in replication, the announced port stands for the kind of port that replicas use.
AnnouncedAddress announcement_of(const Options& options) {
  AnnouncedAddress announced = {.is_hidden = !options.replica_announced};
  if (is_host_text(options.replica_announce_ip)) announced.host = options.replica_announce_ip;
  const bool is_tls = options.tls_replication || options.port == 0;
  (is_tls ? announced.tls_port : announced.port) =
      static_cast<uint16_t>(options.replica_announce_port);
  return announced;
}

FailoverSettings failover_settings_of(const Options& options) {
  static const std::string token = random_hex(kNodeIdBytes);
  Result<std::vector<Seed>> peers = read_seeds(options.failover_peers);  // checked when it was set
  const std::vector<std::string> master = split_words(options.replicaof);
  return {.peers = std::move(*peers),
          .only_votes = options.failover_vote_only,
          .backup_count = static_cast<size_t>(options.backup_count),
          .sentinel_port = static_cast<uint16_t>(options.sentinel_port),
          .master_port = static_cast<uint16_t>(options.master_port),
          .replicaof = master.size() == 2
                           ? admin_request::ReplicaOf{master[0], parse_int(master[1]).value_or(0)}
                           : admin_request::ReplicaOf{},
          .token = token,
          .gives_way = options.failover_on_fault,
          .priority = static_cast<uint32_t>(options.replica_priority),
          .announced = announcement_of(options),
          .implies_master_port = options.master_port != 0 && !has_written_master_port(options)};
}

// Without a password, replication sends no AUTH and so acts as the default user. The bus does too.
LoginRules login_rules_of(const Options& options) {
  if (options.cluster_enabled) return {};
  const Login login = login_at_master(options);
  Result<std::vector<Seed>> peers = read_seeds(options.failover_peers);  // checked when it was set
  return {.is_required = true,
          .is_protected = options.protected_mode,
          .user = std::string(login.user()),
          .password_hash = acl::password_hash(login.password()),
          .peers = std::move(*peers)};
}

}  // namespace

int64_t bus_port_of(const Options& options) {
  return options.cluster_port != 0 ? options.cluster_port
                                   : options.port_for_nodes() + kBusPortOffset;
}

BusSettings settings_of(const Options& options, int64_t bus_port) {
  Result<std::vector<Seed>> seeds = read_seeds(options.cluster_seeds);  // checked when it was set
  // In a cluster, a floor would also stop the reads that min-replicas-to-write lets go on.
  const bool minds_replicas = options.has_failover_group() && options.min_replicas_max_lag > 0;
  return {.announced_ip = options.cluster_announce_ip,
          .hostname = options.cluster_announce_hostname,
          .name = options.cluster_announce_human_nodename,
          .seeds = std::move(*seeds),
          .failover = failover_settings_of(options),
          .zone = rdb::crc64(0, options.availability_zone),
          .followed_maps =
              options.cluster_enabled ? followed_maps_of(options) : std::vector<FollowedMap>(),
          .port = announced(options.cluster_announce_port, options.port),
          .bus_port = announced(options.cluster_announce_bus_port, bus_port),
          .tls_port = announced(options.cluster_announce_tls_port, options.tls_port),
          .has_tls = options.tls_cluster,
          .replicates_with_tls = options.tls_replication,
          .node_timeout_ms = std::min(options.cluster_node_timeout, kTimeMax),
          .ping_interval_ms = std::min(options.cluster_ping_interval, kTimeMax),
          .manual_failover_timeout_ms = options.cluster_manual_failover_timeout,
          .shutdown_timeout_ms = std::min(options.shutdown_timeout, kTimeMax) * 1000,
          .forget_s = std::min(options.cluster_blacklist_ttl, kTimeMax),
          .replica_validity_factor = options.cluster_replica_validity_factor,
          .replica_ping_period_s = options.repl_ping_replica_period,
          .migration_barrier = options.cluster_migration_barrier,
          .backup_count = options.backup_count,
          .async_backup_count = options.async_backup_count,
          .min_backup_count = options.min_backup_count,
          .min_replicas_to_write = minds_replicas ? options.min_replicas_to_write : 0,
          .failover_after_ms = options.failover_after,
          .dissolves_unbacked_sets = options.is_written("backup-count"),
          .allows_replica_migration = options.cluster_allow_replica_migration,
          .requires_full_coverage = options.cluster_require_full_coverage,
          .replica_no_failover = options.cluster_replica_no_failover ||
                                 (options.has_failover_group() && options.replica_priority == 0)};
}

LinkRules link_rules_of(const Options& options) {
  const uint64_t limit = options.cluster_link_sendbuf_limit;
  return {.queued_bytes_max = limit != 0 ? limit : kQueuedBytesMax,
          .message_bytes_max = static_cast<size_t>(options.proto_max_bulk_len) + kBesideMessage,
          .keepalive_s = options.tcp_keepalive,
          .source_address = options.bind_source_addr,
          .login = login_rules_of(options)};
}

}  // namespace cobnut::cluster
