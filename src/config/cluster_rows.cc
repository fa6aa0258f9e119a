// The rows of the options about clusters. TOML files have them in [cluster] or in [redis].
#include <array>
#include <climits>

#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/seeds.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 3> kEndpoints = {"ip", "hostname", "unknown-endpoint"};

const Option kClusterTable[] = {
    {.name = "cluster-enabled",
     .field = &Options::cluster_enabled,
     .doc = "The server is a node of a cluster."},
    {.name = "cluster-config-file",
     .field = &Options::cluster_config_file,
     .doc = "File in dir in which the node keeps its id and what it knows of the cluster. Each "
            "node needs its own."},
    {.name = "cluster-seeds",
     .field = &Options::cluster_seeds,
     .runtime = Runtime::kLocal,
     .ours = true,
     .is_multi_arg = true,
     .check = check_seeds,
     .doc = "Other nodes, each as host:port or host:port@bus-port. With them a node joins, finds "
            "lost nodes and balances slots by itself."},
    {.name = "cluster-port",
     .field = &Options::cluster_port,
     .max = 65535,
     .doc =
         "Port on which other nodes connect, at the addresses of `bind`; 0: `port` + 10000, with "
         "tls-cluster `tls-port` + 10000. It requires the secret of cluster-secret-file. "
         "Without one, it is open in a cluster, and a group requires masteruser and masterauth."},
    {.name = "cluster-secret-file",
     .field = &Options::cluster_secret_file,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "File with the secret by which the nodes of a failover group or a cluster log in to "
            "each other, relative to dir. It is read again each second; empty: none."},
    {.name = "cluster-require-secret",
     .field = &Options::cluster_require_secret,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Nodes must prove the secret of cluster-secret-file, which implies yes. Set no while "
            "running nodes get their first secret."},
    {.name = "cluster-node-timeout",
     .field = &Options::cluster_node_timeout,
     .unit = OptionUnit::kMilliseconds,
     .runtime = Runtime::kShared,
     .doc = "Milliseconds of silence after which a node counts as failing. In a failover group "
            "the default is 3000."},
    {.name = "cluster-ping-interval",
     .field = &Options::cluster_ping_interval,
     .unit = OptionUnit::kMilliseconds,
     .runtime = Runtime::kLocal,
     .hidden = true,
     .doc = "Milliseconds after which a node is pinged again; 0: half of cluster-node-timeout."},
    {.name = "cluster-manual-failover-timeout",
     .field = &Options::cluster_manual_failover_timeout,
     .unit = OptionUnit::kMilliseconds,
     .min = 1,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .doc = "Milliseconds after which CLUSTER FAILOVER gives up."},
    {.name = "cluster-blacklist-ttl",
     .field = &Options::cluster_blacklist_ttl,
     .unit = OptionUnit::kSeconds,
     .runtime = Runtime::kLocal,
     .doc = "Seconds after CLUSTER FORGET in which gossip does not bring the node back."},
    {.name = "cluster-replica-validity-factor",
     .field = &Options::cluster_replica_validity_factor,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .alias = "cluster-slave-validity-factor",
     .doc = "A replica does not take over if it had lost its master for this many node timeouts; "
            "0: it always does."},
    {.name = "cluster-replica-no-failover",
     .field = &Options::cluster_replica_no_failover,
     .runtime = Runtime::kLocal,
     .alias = "cluster-slave-no-failover",
     .doc = "This replica takes over only by CLUSTER FAILOVER."},
    {.name = "cluster-allow-replica-migration",
     .field = &Options::cluster_allow_replica_migration,
     .runtime = Runtime::kLocal,
     .doc = "A spare replica moves to a master that has none, and a master that loses its last "
            "slot becomes a replica."},
    {.name = "cluster-migration-barrier",
     .field = &Options::cluster_migration_barrier,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Replicas that a master keeps when one of them moves to another master."},
    {.name = "cluster-require-full-coverage",
     .field = &Options::cluster_require_full_coverage,
     .runtime = Runtime::kLocal,
     .doc = "The whole cluster is down while any slot has no working master."},
    {.name = "cluster-allow-reads-when-down",
     .field = &Options::cluster_allow_reads_when_down,
     .runtime = Runtime::kLocal,
     .doc = "The node serves reads of its slots while the cluster is down."},
    {.name = "cluster-allow-pubsubshard-when-down",
     .field = &Options::cluster_allow_pubsubshard_when_down,
     .runtime = Runtime::kLocal,
     .doc = "The node serves the shard channels of its slots while the cluster is down."},
    {.name = "cluster-link-sendbuf-limit",
     .field = &Options::cluster_link_sendbuf_limit,
     .unit = OptionUnit::kMemory,
     .max = UINT64_MAX,
     .runtime = Runtime::kLocal,
     .doc = "A link to another node is closed when more than this waits to be sent; 0: 1 GB."},
    {.name = "cluster-announce-ip",
     .field = &Options::cluster_announce_ip,
     .runtime = Runtime::kLocal,
     .check = check_announced_ip,
     .doc =
         "Address that nodes and clients get for this node; empty: the one that other nodes see."},
    {.name = "cluster-announce-port",
     .field = &Options::cluster_announce_port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .doc = "Port that clients get for this node; 0: `port`."},
    {.name = "cluster-announce-tls-port",
     .field = &Options::cluster_announce_tls_port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .doc = "Port that clients with TLS get for this node; 0: `tls-port`."},
    {.name = "cluster-announce-bus-port",
     .field = &Options::cluster_announce_bus_port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .doc = "Port that other nodes get for this node; 0: the one on which it listens for them."},
    {.name = "cluster-announce-hostname",
     .field = &Options::cluster_announce_hostname,
     .runtime = Runtime::kLocal,
     .check = check_hostname,
     .doc = "Hostname that clients get for this node; empty: none."},
    {.name = "cluster-announce-human-nodename",
     .field = &Options::cluster_announce_human_nodename,
     .runtime = Runtime::kLocal,
     .check = check_nodename,
     .doc = "Name of this node in the server logs of other nodes; empty: none."},
    {.name = "cluster-preferred-endpoint-type",
     .field = enum_field<&Options::cluster_preferred_endpoint_type>(),
     .names = kEndpoints,
     .runtime = Runtime::kLocal,
     .doc = "How redirects and CLUSTER SLOTS name a node: by its address, by its hostname, or by "
            "its port alone."},
    {.name = "cluster-slot-stats-enabled",
     .field = &Options::cluster_slot_stats_enabled,
     .runtime = Runtime::kLocal,
     .doc = "CLUSTER SLOT-STATS also counts CPU time and network bytes for each slot."},
};

}  // namespace

std::span<const Option> cluster_rows() { return kClusterTable; }

}  // namespace cobnut
