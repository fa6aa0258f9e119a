// The rows of the options about replicas. TOML files have them in [replication] or in [redis].
#include <array>
#include <climits>

#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 3> kPropagation = {"ignore", "panic", "panic-on-replicas"};

const Option kReplicationTable[] = {
    {.name = "replicaof",
     .field = &Options::replicaof,
     .is_multi_arg = true,
     .alias = "slaveof",
     .check = check_replicaof,
     .doc = "Host and port of the master that this server is a replica of: \"10.0.0.1 6379\"; "
            "empty: it is a master. REPLICAOF changes it."},
    {.name = "masterauth",
     .field = &Options::masterauth,
     .runtime = Runtime::kLocal,
     .secret = true,
     .alias = "primaryauth",
     .doc = "Password that the replica sends to its master."},
    {.name = "masteruser",
     .field = &Options::masteruser,
     .runtime = Runtime::kLocal,
     .secret = true,
     .alias = "primaryuser",
     .doc = "User that the replica sends with masterauth; empty: the default user."},
    {.name = "bind-source-addr",
     .field = &Options::bind_source_addr,
     .runtime = Runtime::kLocal,
     .doc = "Local address from which the replica connects to its master; empty: any."},
    {.name = "repl-timeout",
     .field = &Options::repl_timeout,
     .unit = OptionUnit::kSeconds,
     .min = 1,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .doc = "Seconds of silence after which a master or a replica counts as unreachable."},
    {.name = "repl-ping-replica-period",
     .field = &Options::repl_ping_replica_period,
     .unit = OptionUnit::kSeconds,
     .min = 1,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .alias = "repl-ping-slave-period",
     .doc = "Seconds between the pings of a master to its replicas."},
    {.name = "repl-backlog-size",
     .field = &Options::repl_backlog_size,
     .unit = OptionUnit::kMemory,
     .min = 1,
     .runtime = Runtime::kLocal,
     .doc = "Changes that are kept for replicas whose link breaks, so that they need no full "
            "sync. The newest 16 MB are in memory, the others in a file."},
    {.name = "repl-backlog-disk-limit",
     .field = &Options::repl_backlog_disk_limit,
     .unit = OptionUnit::kMemory,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Size of the file in which a master keeps the changes that slow replicas lack; 0: "
            "no file. Further changes stay in memory, up to client-output-buffer-limit."},
    {.name = "repl-backlog-ttl",
     .field = &Options::repl_backlog_ttl,
     .unit = OptionUnit::kSeconds,
     .runtime = Runtime::kLocal,
     .doc = "Seconds for which a master without replicas goes on keeping changes for them; 0: for "
            "ever."},
    {.name = "shutdown-timeout",
     .field = &Options::shutdown_timeout,
     .unit = OptionUnit::kSeconds,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Seconds for which a master that stops waits until its replicas have everything; 0: "
            "it does not wait."},
    {.name = "shutdown-on-sigint",
     .field = &Options::shutdown_on_sigint,
     .runtime = Runtime::kLocal,
     .is_multi_arg = true,
     .check = check_shutdown_words,
     .doc = "The arguments of SHUTDOWN that SIGINT stands for: default, or some of save, nosave, "
            "now, force, safe and failover."},
    {.name = "shutdown-on-sigterm",
     .field = &Options::shutdown_on_sigterm,
     .runtime = Runtime::kLocal,
     .is_multi_arg = true,
     .check = check_shutdown_words,
     .doc = "The arguments of SHUTDOWN that SIGTERM stands for: default, or some of save, nosave, "
            "now, force, safe and failover."},
    {.name = "import-mode",
     .field = &Options::import_mode,
     .runtime = Runtime::kUnkept,
     .doc = "Whether expiry and eviction remove no keys, while a tool copies the writes of another "
            "server."},
    {.name = "repl-disable-tcp-nodelay",
     .field = &Options::repl_disable_tcp_nodelay,
     .runtime = Runtime::kLocal,
     .doc = "Replicas get fewer and larger packets, up to 40 ms later."},
    {.name = "min-replicas-to-write",
     .field = &Options::min_replicas_to_write,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .alias = "min-slaves-to-write",
     .doc = "Clients may write only while this many replicas have answered within "
            "min-replicas-max-lag; 0: always."},
    {.name = "min-replicas-max-lag",
     .field = &Options::min_replicas_max_lag,
     .unit = OptionUnit::kSeconds,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .alias = "min-slaves-max-lag",
     .doc = "Seconds without an answer after which a replica does not count for "
            "min-replicas-to-write; 0: writes never depend on replicas."},
    {.name = "replica-read-only",
     .field = &Options::replica_read_only,
     .runtime = Runtime::kLocal,
     .alias = "slave-read-only",
     .doc = "Clients may not write to a replica."},
    {.name = "replica-serve-stale-data",
     .field = &Options::replica_serve_stale_data,
     .runtime = Runtime::kShared,
     .alias = "slave-serve-stale-data",
     .doc = "A replica without its master answers from the keys that it has."},
    {.table = "replication",
     .name = "replica-refuses-empty-master",
     .field = &Options::replica_refuses_empty_master,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "A plain replica keeps its keys if its master comes back with a new history, and with "
            "less than half as many. It is off by default if maxmemory-policy evicts."},
    {.name = "replica-priority",
     .field = &Options::replica_priority,
     .max = INT_MAX,
     .runtime = Runtime::kLocal,
     .alias = "slave-priority",
     .doc = "Sentinel prefers the replica with the lowest number as the new master; 0: never "
            "this one."},
    {.name = "replica-announced",
     .field = &Options::replica_announced,
     .runtime = Runtime::kLocal,
     .doc = "Sentinel tells clients of this replica."},
    {.name = "replica-announce-ip",
     .field = &Options::replica_announce_ip,
     .runtime = Runtime::kLocal,
     .alias = "slave-announce-ip",
     .doc = "Address by which others reach this replica; empty: that of its connection."},
    {.name = "replica-announce-port",
     .field = &Options::replica_announce_port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .alias = "slave-announce-port",
     .doc = "Port by which others reach this replica; 0: `port`."},
    {.name = "availability-zone",
     .field = &Options::availability_zone,
     .runtime = Runtime::kLocal,
     .doc = "Zone that INFO and HELLO show, so that clients can read from a replica near them; "
            "empty: none."},
    {.name = "repl-field-ttl-replicas",
     .field = &Options::repl_field_ttl_replicas,
     .runtime = Runtime::kLocal,
     .ours = true,
     .is_multi_arg = true,
     .check = check_address_globs,
     .doc = "Replicas that know TTLs of hash fields but do not say so, such as Redis 7.4: glob "
            "patterns of address:port. With the prefix lossy: they need not know them. A replica "
            "that would miss a TTL of a field or member is refused unless it is listed."},
    {.name = "repl-xnack-replicas",
     .field = &Options::repl_xnack_replicas,
     .runtime = Runtime::kLocal,
     .ours = true,
     .is_multi_arg = true,
     .check = check_address_globs,
     .doc = "Replicas that are Redis 8.8 or later, and so know XNACK and XADD IDMP: glob patterns "
            "of address:port. With the prefix lossy: they get a fallback. A replica that would "
            "need the fallback is refused unless it is listed."},
    {.name = "propagation-error-behavior",
     .field = enum_field<&Options::propagation_error_behavior>(),
     .names = kPropagation,
     .runtime = Runtime::kLocal,
     .doc = "What a replica does if a command of its master fails: log it and continue (ignore), "
            "or exit."},
    {.name = "rdb-key-save-delay",
     .field = &Options::rdb_key_save_delay,
     .min = INT_MIN,
     .max = INT_MAX,
     .runtime = Runtime::kUnkept,
     .hidden = true,
     .doc = "For tests: BGSAVE and a full sync wait this many microseconds for each key; negative: "
            "one microsecond for this many keys."},
};

}  // namespace

std::span<const Option> replication_rows() { return kReplicationTable; }

}  // namespace cobnut
