// The rows of the general options, and the tables to which all rows belong.
#include <array>
#include <climits>

#include "config/option_checks.h"
#include "config/option_table.h"
#include "config/shard_count.h"
#include "memory/pages.h"
#include "memory/size_classes.h"

namespace cobnut {
namespace {

constexpr int64_t kMegabyte = 1 << 20;        // bytes
constexpr uint64_t kThreadsLimit = 256;       // loops
constexpr uint64_t kDatabasesLimit = 4096;    // kTablesMax of keyspace/table/table.h
constexpr uint64_t kKeepaliveMax = 32767;     // seconds; Linux's limit (tcp(7), TCP_KEEPIDLE)
constexpr uint64_t kBusyPollMax = 1'000'000;  // microseconds

constexpr std::array<Bytes, 3> kGatherClients = {"auto", "always", "never"};
constexpr std::array<Bytes, 2> kScriptKeys = {"all", "declared"};
constexpr std::array<Bytes, 3> kSupervised = {"no", "auto", "systemd"};
constexpr std::array<Bytes, 3> kAccess = {"no", "local", "yes"};
constexpr std::array<Bytes, 2> kNewChannels = {"allchannels", "resetchannels"};
constexpr std::array<Bytes, 2> kRestoredUsers = {"kept", "configured"};
constexpr std::array<Bytes, 2> kAllocators = {"pooled", "standard"};
constexpr std::array<Bytes, 10> kPolicies = {
    "volatile-lru", "volatile-lfu",   "volatile-random", "volatile-ttl", "allkeys-lru",
    "allkeys-lfu",  "allkeys-random", "noeviction",      "volatile-lrm", "allkeys-lrm"};

const Option kNetworkRows[] = {
    {.name = "bind",
     .field = &Options::bind,
     .runtime = Runtime::kLocal,
     .is_multi_arg = true,
     .check = check_bind,
     .doc = "Addresses to listen on, none or more; * is every IPv4 and ::* every IPv6 address. An "
            "address that begins with '-' is skipped if this machine does not have it."},
    {.name = "port",
     .field = &Options::port,
     .max = 65535,
     .runtime = Runtime::kLocal,
     .doc = "TCP port; 0: none."},
    {.name = "unixsocket",
     .field = &Options::unixsocket,
     .check = check_unixsocket,
     .doc = "Path of a unix socket to listen on; empty: none."},
    {.name = "unixsocketperm",
     .field = &Options::unixsocketperm,
     .unit = OptionUnit::kOctal,
     .max = 0777,
     .doc = "Permissions of the unix socket, octal; 0: what the umask leaves."},
    {.name = "unixsocketgroup",
     .field = &Options::unixsocketgroup,
     .doc = "Group that the unix socket belongs to; empty: that of the process."},
    {.name = "tcp-backlog",
     .field = &Options::tcp_backlog,
     .max = INT_MAX,
     .doc = "Connections that the kernel keeps until they are accepted."},
    {.name = "tcp-keepalive",
     .field = &Options::tcp_keepalive,
     .unit = OptionUnit::kSeconds,
     .max = kKeepaliveMax,
     .runtime = Runtime::kShared,
     .doc = "Seconds of silence before TCP probes a client, for new connections; 0: never."},
    {.name = "timeout",
     .field = &Options::timeout,
     .unit = OptionUnit::kSeconds,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .doc = "Seconds after which an idle client is disconnected; 0: never."},
    {.name = "maxclients",
     .field = &Options::maxclients,
     .min = 1,
     .max = UINT_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Maximum number of connections; more are refused."},
    {.name = "proto-max-bulk-len",
     .field = &Options::proto_max_bulk_len,
     .unit = OptionUnit::kMemory,
     .min = kMegabyte,
     .max = UINT_MAX,  // values keep the lengths of their parts in 32 bits
     .runtime = Runtime::kShared,
     .doc = "Longest argument of a command."},
    {.name = "client-query-buffer-limit",
     .field = &Options::client_query_buffer_limit,
     .unit = OptionUnit::kMemory,
     .min = kMegabyte,
     .runtime = Runtime::kShared,
     .doc = "A client is disconnected when its requests that wait to run exceed this size."},
    {.name = "client-output-buffer-limit",
     .field = OutputLimitField{},
     .runtime = Runtime::kShared,
     .is_multi_arg = true,
     .doc = "A client is disconnected when its unsent replies exceed the hard limit, or exceed the "
            "soft limit for the given seconds; 0: no limit. In a failover group, normal clients "
            "have a hard limit of 256mb by default."},
};

const Option kSecurityRows[] = {
    {.name = "protected-mode",
     .field = &Options::protected_mode,
     .runtime = Runtime::kLocal,
     .doc = "While there is no password, refuse clients that are not on this machine."},
    {.name = "requirepass",
     .field = &Options::requirepass,
     .runtime = Runtime::kShared,
     .secret = true,
     .check = check_requirepass,
     .doc = "Password that AUTH asks for; empty: none."},
    {.name = "enable-protected-configs",
     .field = enum_field<&Options::enable_protected_configs>(),
     .names = kAccess,
     .doc = "Whether CONFIG SET may change protected options, from everywhere or from this machine "
            "only."},
    {.name = "enable-debug-command",
     .field = enum_field<&Options::enable_debug_command>(),
     .names = kAccess,
     .doc = "Whether DEBUG is allowed, from everywhere or from this machine only."},
    {.name = "enable-module-command",
     .field = enum_field<&Options::enable_module_command>(),
     .names = kAccess,
     .missing = "no module can be loaded",
     .doc = "Whether MODULE is allowed, from everywhere or from this machine only."},
    {.name = "aclfile",
     .field = &Options::aclfile,
     .second_table = "redis",
     .doc = "File with the users. It is read at startup and by ACL LOAD, and written by ACL SAVE; "
            "empty: none."},
    {.name = "acl-pubsub-default",
     .field = enum_field<&Options::acl_pubsub_default>(),
     .names = kNewChannels,
     .runtime = Runtime::kShared,
     .second_table = "redis",
     .doc = "Whether a new user may use all channels, or none."},
    {.name = "acllog-max-len",
     .field = &Options::acllog_max_len,
     .runtime = Runtime::kShared,
     .second_table = "redis",
     .doc = "Entries that ACL LOG keeps."},
};

const Option kThreadsRows[] = {
    {.name = "threads",
     .field = &Options::threads,
     .max = kThreadsLimit,
     .ours = true,
     .doc = "Threads that serve connections; 0: as many as the CPU affinity and the cgroup allow, "
            "but beyond 4 only one per 4 MiB of maxmemory."},
    {.name = "shards",
     .field = &Options::shards,
     .max = kShardsMax,
     .ours = true,
     .doc = "Lock stripes: parts of the keyspace that are locked separately, rounded up to a power "
            "of two; 0: 64 per thread, but at most 2048, and fewer under a small maxmemory. A "
            "single thread gets 8."},
    {.name = "busy-poll-us",
     .field = &Options::busy_poll_us,
     .unit = OptionUnit::kMicroseconds,
     .max = kBusyPollMax,
     .runtime = Runtime::kLocal,
     .doc = "Microseconds that a thread polls before it sleeps, which trades CPU time for latency. "
            "Use 20 to 50 on dedicated cores, and 0 elsewhere."},
    {.name = "gather-clients",
     .field = enum_field<&Options::gather_clients>(),
     .names = kGatherClients,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "When one thread serves all active clients, which saves CPU time. With auto, it does "
            "so while writes wait for backups, and one thread is enough for them."},
    {.name = "server-cpulist",
     .field = &Options::server_cpulist,
     .alias = "server_cpulist",
     .second_table = "redis",
     .doc = "CPUs that the server runs on, such as 0,2-3,8-15:2. The default of `threads` follows "
            "it; empty: the inherited CPU affinity."},
    {.name = "bio-cpulist",
     .field = &Options::bio_cpulist,
     .alias = "bio_cpulist",
     .second_table = "redis",
     .doc = "CPUs of the threads that write the AOF, build search indexes and train dictionaries; "
            "empty: as server-cpulist."},
    {.name = "bgsave-cpulist",
     .field = &Options::bgsave_cpulist,
     .alias = "bgsave_cpulist",
     .second_table = "redis",
     .doc = "CPUs of the threads of BGSAVE and full syncs; empty: as server-cpulist."},
    {.name = "aof-rewrite-cpulist",
     .field = &Options::aof_rewrite_cpulist,
     .alias = "aof_rewrite_cpulist",
     .second_table = "redis",
     .doc = "CPUs of the thread that compacts the AOF; empty: as server-cpulist."},
};

const Option kSearchRows[] = {
    {.name = "search-threads",
     .field = &Options::search_threads,
     .max = kThreadsLimit,
     .ours = true,
     .doc = "Threads that build search indexes; 0: half as many as `threads`. They start with the "
            "first index."},
    {.name = "search-timeout",
     .field = &Options::search_timeout,
     .unit = OptionUnit::kMilliseconds,
     .max = INT32_MAX,
     .runtime = Runtime::kShared,
     .doc = "Milliseconds after which a query without TIMEOUT fails, waiting included; 0: never."},
    {.name = "mirror-always-keeps-age",
     .field = &Options::mirror_always_keeps_age,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "A mirror answers queries at once also after a failover or a crash that may have lost "
            "writes. They may then miss commits from before MAP.SYNC, within max-stale."},
    {.name = "search-default-dialect",
     .field = &Options::search_default_dialect,
     .min = 1,
     .max = 4,
     .runtime = Runtime::kShared,
     .doc = "The dialect of a query without DIALECT. One that dialect 1 cannot parse gets 2."},
    {.name = "search-min-prefix",
     .field = &Options::search_min_prefix,
     .min = 1,
     .max = INT32_MAX,
     .runtime = Runtime::kShared,
     .doc = "A prefix, suffix or infix in a query matches nothing if it has fewer bytes."},
};

const Option kKeyspaceRows[] = {
    {.name = "databases",
     .field = &Options::databases,
     .min = 1,
     .max = kDatabasesLimit,
     .doc = "Databases that SELECT can choose from."},
    {.name = "notify-keyspace-events",
     .field = &Options::notify_keyspace_events,
     .runtime = Runtime::kShared,
     .check = check_notifications,
     .doc =
         "Which changes of keys are published. K: on __keyspace@<db>__:<key>, E: on "
         "__keyevent@<db>__:<event>; and for which events: g generic, $ string, l list, s set, h "
         "hash, z sorted set, t stream, x expired, e evicted, d JSON, or A for these; and n new, m "
         "miss, o overwritten, c type changed. S, T, I and V publish the changed fields of "
         "hashes."},
    {.name = "tracking-table-max-keys",
     .field = &Options::tracking_table_max_keys,
     .runtime = Runtime::kShared,
     .doc = "Keys that are remembered for CLIENT TRACKING. Above this number, the server "
            "invalidates keys that have not changed; 0: no limit."},
};

const Option kMemoryOptionRows[] = {
    {.name = "maxmemory",
     .field = &Options::maxmemory,
     .unit = OptionUnit::kMemory,
     .max = UINT64_MAX,
     .percent = &Options::maxmemory_percent,
     .runtime = Runtime::kLocal,
     .doc = "Memory for keys, values and their tables; \"75%\": a share of what the machine or the "
            "container has; 0: no limit. If it is not set, it is 75% in a failover group and under "
            "a container's limit."},
    {.name = "maxmemory-policy",
     .field = &Options::maxmemory_policy,
     .names = kPolicies,
     .runtime = Runtime::kShared,
     .doc = "Which keys are evicted at maxmemory: the least recently used (lru), least frequently "
            "used (lfu) or least recently modified (lrm), any (random) or the next to expire "
            "(ttl), among all keys or those with a TTL (volatile). With noeviction, commands that "
            "need memory get an error."},
    {.name = "maxmemory-clients",
     .field = &Options::maxmemory_clients,
     .runtime = Runtime::kLocal,
     .check = check_client_memory,
     .doc = "Memory for the buffers, subscriptions and watched keys of all clients, or a share of "
            "maxmemory: above it those that use most are disconnected; 0: buffers have no limit, "
            "and the rest gets a quarter of the memory beyond maxmemory. If it is not set, clients "
            "that do not read their replies get 10%, and at least 64 MB."},
    {.name = "maxmemory-queries",
     .field = &Options::maxmemory_queries,
     .unit = OptionUnit::kMemory,
     .max = UINT64_MAX,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Memory for running queries and JSON paths, outside of maxmemory. Above it queries "
            "wait; 0: a quarter of maxmemory or half of what that leaves of the machine, whichever "
            "is less, and at least 64 MB."},
    {.name = "memory-curve",
     .field = &Options::memory_curve,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Estimate the hit ratio at other values of maxmemory and of each map's max-size, for "
            "MEMORY CURVE. It takes up to 1 % of the limit, outside of it."},
    {.name = "maxmemory-eviction-tenacity",
     .field = &Options::maxmemory_eviction_tenacity,
     .max = 100,
     .runtime = Runtime::kLocal,
     .doc = "How long one command may evict keys before the rest is left to the background: 10 is "
            "500 microseconds, 100 as long as it takes."},
    {.name = "lfu-log-factor",
     .field = &Options::lfu_log_factor,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .doc = "How slowly OBJECT FREQ rises with the uses of a key; it hardly affects eviction."},
    {.name = "lfu-decay-time",
     .field = &Options::lfu_decay_time,
     .max = INT_MAX,
     .runtime = Runtime::kShared,
     .doc = "Minutes without a use after which OBJECT FREQ falls by one; 0: never."},
    {.name = "allocator",
     .field = enum_field<&Options::allocator>(),
     .names = kAllocators,
     .ours = true,
     .doc = "Where keys and values are allocated. pooled: in pools, which can be defragmented; "
            "standard: by the ordinary allocator (jemalloc)."},
    {.name = "memory-page-size",
     .field = &Options::memory_page_size,
     .unit = OptionUnit::kMemory,
     .min = kPageBytesMin,
     .max = kPageBytes,
     .power_of_two = true,
     .ours = true,
     .doc = "What the pools take from the system at once, and give back at once: 1mb, 2mb or 4mb."},
    {.name = "memory-min-block-size",
     .field = &Options::memory_min_block_size,
     .unit = OptionUnit::kMemory,
     .min = kGranule,
     .max = kPoolBlockMax,
     .power_of_two = true,
     .ours = true,
     .doc =
         "Smallest block of the pools. Larger ones waste memory with short values, and let values "
         "grow in place."},
    {.name = "metadata-space-percentage",
     .field = &Options::metadata_space_percentage,
     .max = 100,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "The server logs a warning when tables, pools and timers take a larger share of "
            "maxmemory than this; 0: never."},
    {.name = "compression",
     .field = &Options::compression,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "Keep strings of 64 bytes to 1 MiB compressed in memory, with dictionaries that the "
            "server learns, and also the inner blocks of lists and streams. It applies to keys "
            "outside of maps; a map has a field of this name."},
    {.name = "compression-sample",
     .field = &Options::compression_sample,
     .min = 2,
     .max = 30000,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "This many values, but at most 2 MiB, are collected to train a dictionary."},
    {.name = "activedefrag",
     .field = &Options::activedefrag,
     .runtime = Runtime::kLocal,
     .doc = "Defragment in the background, to return the memory of deleted keys to the system."},
    {.name = "active-defrag-ignore-bytes",
     .field = &Options::active_defrag_ignore_bytes,
     .unit = OptionUnit::kMemory,
     .min = 1,
     .max = INT64_MAX,
     .runtime = Runtime::kLocal,
     .doc = "Defragmentation does not run while the pools waste less than this."},
    {.name = "active-defrag-threshold-lower",
     .field = &Options::active_defrag_threshold_lower,
     .max = 1000,
     .runtime = Runtime::kLocal,
     .doc = "Waste, in percent of the pools' used memory, at which defragmentation starts."},
    {.name = "active-defrag-threshold-upper",
     .field = &Options::active_defrag_threshold_upper,
     .max = 1000,
     .runtime = Runtime::kLocal,
     .doc = "Percentage of waste at which active-defrag-cycle-max applies."},
    {.name = "active-defrag-cycle-min",
     .field = &Options::active_defrag_cycle_min,
     .min = 1,
     .max = 99,
     .runtime = Runtime::kLocal,
     .doc = "Percentage of a thread's time for defragmentation at the lower threshold."},
    {.name = "active-defrag-cycle-max",
     .field = &Options::active_defrag_cycle_max,
     .min = 1,
     .max = 99,
     .runtime = Runtime::kLocal,
     .doc = "Percentage of a thread's time for defragmentation at the upper threshold."},
    {.name = "active-defrag-cycle-us",
     .field = &Options::active_defrag_cycle_us,
     .unit = OptionUnit::kMicroseconds,
     .max = 100000,
     .runtime = Runtime::kLocal,
     .doc = "Microseconds for which defragmentation may hold a lock stripe."},
};

const Option kScriptsRows[] = {
    {.name = "busy-reply-threshold",
     .field = &Options::busy_reply_threshold,
     .unit = OptionUnit::kMilliseconds,
     .runtime = Runtime::kShared,
     .alias = "lua-time-limit",
     .doc = "Milliseconds that a script may run before other clients get -BUSY and can kill it; 0: "
            "they wait."},
    {.name = "script-keys",
     .field = enum_field<&Options::script_keys>(),
     .names = kScriptKeys,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "Which keys a script may use. With declared, it may use only the slots of its KEYS, so "
            "that functions and unproven scripts run in parallel too."},
};

const Option kProcessRows[] = {
    {.name = "daemonize",
     .field = &Options::daemonize,
     .doc = "Run in the background; the command returns once the server is ready, or has failed."},
    {.name = "pidfile",
     .field = &Options::pidfile,
     .doc = "File that holds the process id while the server runs; empty: none, or /run/cobnut.pid "
            "with daemonize."},
    {.name = "supervised",
     .field = enum_field<&Options::supervised>(),
     .names = kSupervised,
     .doc = "Whether to tell systemd when the server is ready; auto: when systemd asks for it."},
    {.name = "redis-version",
     .field = &Options::redis_version,
     .ours = true,
     .check = check_redis_version,
     .doc = "The version of Redis that INFO, HELLO and scripts report; clients choose their "
            "features by it."},
    {.name = "dir",
     .field = &Options::dir,
     .runtime = Runtime::kUnkept,
     .guarded = true,
     .doc = "Working directory; empty: the one that the server is started in."},
    {.name = "keep-settings",
     .field = &Options::keep_settings,
     .ours = true,
     .doc = "Changes of users, maps and options outlive a restart, and reach all members of a "
            "failover group. The AOF and a group imply it."},
    {.name = "load-kept-settings",
     .field = &Options::load_kept_settings,
     .ours = true,
     .doc = "With no, a start ignores the kept settings, and renames their file. Give it only as a "
            "flag."},
    {.name = "settings-in-backups",
     .field = &Options::settings_in_backups,
     .runtime = Runtime::kShared,
     .ours = true,
     .doc = "The data hold the kept users, maps and shared options, with their secrets. So do "
            "backups, the archive, dumps and replicas."},
    {.name = "restored-users",
     .field = &Options::restored_users,
     .names = kRestoredUsers,
     .ours = true,
     .doc = "Which users count after a restore. kept: the start stops if it lacks the changes that "
            "commands had made to them; configured: it starts without these."},
};

const Option kMonitoringRows[] = {
    {.name = "slowlog-log-slower-than",
     .field = &Options::slowlog_log_slower_than,
     .unit = OptionUnit::kMicroseconds,
     .min = -1,
     .runtime = Runtime::kShared,
     .alias = "commandlog-execution-slower-than",
     .doc = "Microseconds above which SLOWLOG keeps a command; 0: every command, -1: none."},
    {.name = "slowlog-max-len",
     .field = &Options::slowlog_max_len,
     .runtime = Runtime::kShared,
     .alias = "commandlog-slow-execution-max-len",
     .doc = "Commands that SLOWLOG keeps."},
    {.name = "commandlog-request-larger-than",
     .field = &Options::commandlog_request_larger_than,
     .min = -1,
     .runtime = Runtime::kShared,
     .doc = "Request size in bytes at which COMMANDLOG keeps a command; 0: all, -1: none."},
    {.name = "commandlog-large-request-max-len",
     .field = &Options::commandlog_large_request_max_len,
     .runtime = Runtime::kShared,
     .doc = "Commands with a large request that COMMANDLOG keeps."},
    {.name = "commandlog-reply-larger-than",
     .field = &Options::commandlog_reply_larger_than,
     .min = -1,
     .runtime = Runtime::kShared,
     .doc = "Reply size in bytes at which COMMANDLOG keeps a command; 0: all, -1: none."},
    {.name = "commandlog-large-reply-max-len",
     .field = &Options::commandlog_large_reply_max_len,
     .runtime = Runtime::kShared,
     .doc = "Commands with a large reply that COMMANDLOG keeps."},
    {.name = "latency-monitor-threshold",
     .field = &Options::latency_monitor_threshold,
     .unit = OptionUnit::kMilliseconds,
     .runtime = Runtime::kShared,
     .doc = "LATENCY keeps an event that took at least this many milliseconds; 0: none."},
    {.name = "latency-tracking",
     .field = &Options::latency_tracking,
     .runtime = Runtime::kShared,
     .doc = "Keep how long each command takes, for INFO latencystats and LATENCY HISTOGRAM."},
    {.name = "latency-tracking-info-percentiles",
     .field = &Options::latency_tracking_info_percentiles,
     .runtime = Runtime::kShared,
     .is_multi_arg = true,
     .check = check_percentiles,
     .doc = "Percentiles that INFO latencystats shows."},
    {.name = "http-port",
     .field = &Options::http_port,
     .max = 65535,
     .ours = true,
     .doc = "HTTP port for /metrics, /health and the console; 0: none. If it is busy, the server "
            "starts without it."},
    {.name = "http-bind",
     .field = &Options::http_bind,
     .ours = true,
     .is_multi_arg = true,
     .check = check_bind,
     .doc = "Addresses of http-port, written as in `bind`. Whoever reaches them may read /metrics "
            "and /health."},
    {.name = "http-console",
     .field = enum_field<&Options::http_console>(),
     .names = kAccess,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Whether the console, which shows keys and clients, may be opened from everywhere or "
            "from this machine only."},
    {.name = "http-console-values",
     .field = &Options::http_console_values,
     .runtime = Runtime::kLocal,
     .ours = true,
     .doc = "Whether the console shows the beginning of a key's value to users who may read it, "
            "and all arguments of slow commands."},
    {.name = "http-hosts",
     .field = &Options::http_hosts,
     .runtime = Runtime::kLocal,
     .ours = true,
     .is_multi_arg = true,
     .check = check_hostnames,
     .doc = "Host names by which a browser may open the console, other than localhost."},
};

}  // namespace

std::vector<OptionTopic> option_topics() {
  return {{"network", kNetworkRows},           {"security", kSecurityRows},
          {"threads", kThreadsRows},           {"search", kSearchRows},
          {"keyspace", kKeyspaceRows},         {"types", type_rows()},
          {"memory", kMemoryOptionRows},       {"memory", tier_rows()},
          {"scripts", kScriptsRows},           {"process", kProcessRows},
          {"monitoring", kMonitoringRows},     {"log", log_rows()},
          {"persistence", persistence_rows()}, {"persistence", archive_rows()},
          {"backups", backup_rows()},          {"replication", replication_rows(), "redis"},
          {"failover", failover_rows()},       {"cluster", cluster_rows(), "redis"},
          {"tls", tls_rows(), "redis"},        {"redis", redis_rows()}};
}

}  // namespace cobnut
