// The options as the program reads them: one plain struct. option_rows.cc and persistence_rows.cc
// have a row for each field, with its name, its range and its documentation. An Options object
// never changes after it was published (published.h), so reading a field needs no lock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/version.h"
#include "config/map_definition.h"

namespace cobnut {

enum class LogLevel : int { kDebug, kVerbose, kNotice, kWarning, kNothing };
enum class LogLineFormat : int { kLegacy, kLogfmt, kJson };
enum class LogTimeFormat : int { kLegacy, kIso8601, kMilliseconds };
enum class Allocator : int { kPooled, kStandard };
enum class LogCorrupt : int { kStop, kCut, kSkip };
enum class PropagationErrors : int { kIgnore, kPanic, kPanicOnReplicas };
enum class PopsWait : uint8_t { kAuto, kYes, kNo };  // kAuto: all but the blocking commands wait
enum class EndpointType : int { kIp, kHostname, kUnknown };
enum class Supervised : int { kNo, kAuto, kSystemd };
enum class GatherClients : int { kAuto, kAlways, kNever };
enum class ScriptKeys : int { kAll, kDeclared };
enum class BloomKind : int { kRedis, kValkey };
enum class RdbReader : int { kRedis70, kRedis88, kValkey91 };
enum class NewChannels : int { kAll, kNone };
enum class TlsAuth : int { kNo, kYes, kOptional };
enum class TlsUser : int { kCommonName, kUri, kOff };  // what in a certificate names a user
enum class AllowFrom : int { kNo, kLocal, kYes };      // kLocal: connections of this machine
inline bool allows(AllowFrom access, bool local_client) {
  return access == AllowFrom::kYes || (access == AllowFrom::kLocal && local_client);
}

// A client that is owed more than `hard` bytes, or more than `soft` bytes for so many seconds, is
// disconnected; 0: no limit.
struct OutputLimit {
  int64_t hard = 0;
  int64_t soft = 0;
  int64_t soft_seconds = 0;
};

// What a member of a failover group has taken from failover-peers at its start (main/own_entry.h).
// It stays while the server runs, so a new list moves no port. 0 or empty: nothing is implied.
struct FoundMember {
  std::string bind;
  int64_t port = 0, bus_port = 0, master_port = 0;
  bool lists_tls_port = false;
};

struct Options {
  // network
  std::vector<std::string> bind = {
      "127.0.0.1", "-::1"};     // a leading '-': not an error when the address is missing
  int64_t port = 6379;          // 0: no TCP
  std::string unixsocket;       // empty: none
  int64_t unixsocketperm = 0;   // octal mode; 0: the umask's
  std::string unixsocketgroup;  // empty: the process's
  int64_t tcp_backlog = 511;
  int64_t tcp_keepalive = 300;  // seconds; 0: off
  int64_t timeout = 0;          // idle seconds; 0: never
  int64_t maxclients = 10000;
  bool protected_mode = true;
  std::string requirepass;  // empty: no password
  AllowFrom enable_protected_configs = AllowFrom::kNo;
  AllowFrom enable_debug_command = AllowFrom::kNo;
  AllowFrom enable_module_command = AllowFrom::kNo;
  int64_t proto_max_bulk_len = 512ll << 20;       // bytes
  int64_t client_query_buffer_limit = 1ll << 30;  // bytes
  OutputLimit output_limit_normal;
  OutputLimit output_limit_replica = {256ll << 20, 64ll << 20, 60};
  OutputLimit output_limit_pubsub = {32ll << 20, 8ll << 20, 60};

  // users
  std::string aclfile;  // empty: none
  NewChannels acl_pubsub_default = NewChannels::kNone;
  int64_t acllog_max_len = 128;  // entries

  // TLS
  int64_t tls_port = 0;  // 0: none
  std::string tls_cert_file, tls_key_file, tls_key_file_pass;
  std::string tls_client_cert_file, tls_client_key_file, tls_client_key_file_pass;
  std::string tls_ca_cert_file, tls_ca_cert_dir;
  TlsAuth tls_auth_clients = TlsAuth::kYes;
  TlsUser tls_auth_clients_user = TlsUser::kOff;
  bool tls_replication = false;
  bool tls_cluster = false;
  std::string tls_protocols, tls_ciphers, tls_ciphersuites;
  bool tls_prefer_server_ciphers = false;
  bool tls_session_caching = true;
  int64_t tls_session_cache_size = 20480;
  int64_t tls_session_cache_timeout = 300;  // seconds
  int64_t tls_reload_seconds = 10;          // 0: never
  int64_t max_new_tls_connections_per_cycle = 1;
  // No option: it rises when CONFIG SET names one of these. Even the same value asks for a reload.
  uint64_t tls_version = 0;

  // threads
  int64_t threads = 0;  // 0: what the CPU affinity and the cgroup allow
  int64_t shards = 0;   // 0: by the threads and maxmemory (shard_count.h)
  int64_t busy_poll_us = 0;
  GatherClients gather_clients = GatherClients::kAuto;
  std::string server_cpulist;  // empty: the inherited CPU affinity
  std::string bio_cpulist, bgsave_cpulist, aof_rewrite_cpulist;  // empty: as server_cpulist
  // search
  int64_t search_threads = 0;
  int64_t search_timeout = 30'000;  // ms
  bool mirror_always_keeps_age = false;
  int64_t search_default_dialect = 1;
  int64_t search_min_prefix = 2;

  // keyspace
  int64_t databases = 16;
  std::vector<MapDefinition> maps;  // each name once; map_fields.h has their rows

  // types: up to here a value keeps its small encoding
  int64_t hash_max_listpack_entries = 512;
  int64_t hash_max_listpack_value = 64;  // bytes
  int64_t set_max_intset_entries = 512;
  int64_t set_max_listpack_entries = 128;
  int64_t set_max_listpack_value = 64;  // bytes
  int64_t zset_max_listpack_entries = 128;
  int64_t zset_max_listpack_value = 64;  // bytes
  int64_t list_max_listpack_size = -2;   // > 0: elements; -1 to -5: 4, 8, 16, 32, 64 KiB
  int64_t list_compress_depth = 0;
  int64_t stream_node_max_bytes = 4096;   // 0: no limit
  int64_t stream_node_max_entries = 100;  // 0: no limit
  int64_t stream_idmp_duration = 100;     // seconds
  int64_t stream_idmp_maxsize = 100;
  int64_t hll_sparse_max_bytes = 3000;
  bool json_shared_names = true;
  double bf_error_rate = 0.01;
  int64_t bf_initial_size = 100;
  int64_t bf_expansion_factor = 2;  // 0: filters do not grow
  BloomKind bf_kind = BloomKind::kRedis;

  // memory
  uint64_t maxmemory = 0;         // bytes; 0 means no limit
  int64_t maxmemory_percent = 0;  // maxmemory as a share of the memory; 0 if not set that way
  std::string maxmemory_policy = "noeviction";
  std::string maxmemory_clients = "0";  // bytes, or "5%" of maxmemory; 0 means no limit
  uint64_t maxmemory_queries = 0;       // bytes; 0 means QueryBudget::default_limit()
  int64_t maxmemory_eviction_tenacity =
      10;  // how long one command may evict: executor/eviction/eviction.cc
  bool memory_curve = true;
  int64_t lfu_log_factor = 10;
  int64_t lfu_decay_time = 1;  // minutes; 0 means never
  Allocator allocator = Allocator::kPooled;
  uint64_t memory_page_size = 4 << 20;      // bytes
  uint64_t memory_min_block_size = 16;      // bytes
  double metadata_space_percentage = 12.5;  // percent of maxmemory; 0 means no limit
  bool compression = false;                 // compresses the values of keys outside of maps
  int64_t compression_sample = 2000;        // values
  std::string tier_dir;                     // empty means that there is no tier
  uint64_t tier_size = 0;                   // bytes
  uint64_t tier_segment_size = 16 << 20;    // bytes; smaller only for tests
  std::string tier_debug = "no";  // what DEBUG TIER has at the start: no, always or in-place
  bool activedefrag = true;
  uint64_t active_defrag_ignore_bytes = 4 << 20;
  int64_t active_defrag_threshold_lower = 10;   // percent of waste
  int64_t active_defrag_threshold_upper = 100;  // percent of waste
  int64_t active_defrag_cycle_min = 1;          // percent of a loop's time
  int64_t active_defrag_cycle_max = 25;         // percent of a loop's time
  int64_t active_defrag_cycle_us = 50;          // a slice

  // persistence
  std::string save;  // "900 1 300 10": seconds, changes; empty: only when asked
  std::string dbfilename = "dump.rdb";
  bool rdbcompression = true;
  bool rdbchecksum = true;
  RdbReader rdb_reader = RdbReader::kRedis70;
  bool stop_writes_on_bgsave_error = true;
  int64_t key_load_delay = 0;         // us for each key; negative: one for so many keys
  int64_t rdb_key_save_delay = 0;     // the same
  std::string warm_restart = "none";  // durations.h
  bool appendonly = false;            // the AOF
  AppendFsync appendfsync = AppendFsync::kEverysec;
  uint64_t auto_aof_rewrite_min_size = 64 << 20;  // bytes
  int64_t auto_aof_rewrite_percentage = 100;      // 0: never
  std::string appenddirname = "appendonlydir";    // Redis's files, which a first start reads
  std::string appendfilename = "appendonly.aof";
  bool aof_load_truncated = true;
  bool skip_unsupported_keys = false;
  LogCorrupt log_corrupt = LogCorrupt::kStop;
  uint64_t min_free_disk = 256 << 20;  // bytes; 0: not looked at

  // the archive
  std::string archive_url;                                    // empty: there is none
  std::string archive_keep = "7d", archive_interval = "10s";  // durations.h
  std::string archive_endpoint, archive_region;               // empty: from the environment
  std::string archive_addressing = "auto";
  std::string archive_encryption = "default", archive_kms_key;
  std::string archive_credentials_file, archive_ca_file;
  bool archive_instance_role = false;

  // replication
  std::string replicaof;  // "10.0.0.1 6379"; empty: a master
  std::string masterauth, masteruser;
  std::string bind_source_addr;           // empty: any
  int64_t repl_timeout = 60;              // seconds
  int64_t repl_ping_replica_period = 10;  // seconds
  uint64_t repl_backlog_size = 1 << 20;   // bytes
  int64_t repl_backlog_ttl = 3600;        // seconds; 0: for ever

  uint64_t repl_backlog_disk_limit = 1 << 30;  // bytes; 0: the backlog has no file
  bool repl_disable_tcp_nodelay = false;
  std::string repl_field_ttl_replicas;
  std::string repl_xnack_replicas;
  int64_t min_replicas_to_write = 0;           // 0: none
  int64_t min_replicas_max_lag = 10;           // seconds; 0: writes never depend on replicas
  int64_t shutdown_timeout = 10;               // seconds
  std::string shutdown_on_sigint = "default";  // arguments of SHUTDOWN
  std::string shutdown_on_sigterm = "default";
  bool import_mode = false;
  bool replica_read_only = true;
  bool replica_serve_stale_data = true;
  bool replica_refuses_empty_master = true;
  int64_t replica_priority = 100;  // for Sentinel; 0: never a master
  bool replica_announced = true;
  std::string replica_announce_ip;    // empty: that of the connection
  int64_t replica_announce_port = 0;  // 0: `port`
  std::string availability_zone;      // empty: none
  PropagationErrors propagation_error_behavior = PropagationErrors::kIgnore;

  // cluster
  bool cluster_enabled = false;
  std::string cluster_config_file = "nodes.conf";
  std::string cluster_seeds;                       // config/seeds.h reads it
  int64_t cluster_port = 0;                        // 0: `port` + 10,000
  int64_t cluster_node_timeout = 15000;            // milliseconds
  int64_t cluster_ping_interval = 0;               // milliseconds; 0: half of the node timeout
  int64_t cluster_manual_failover_timeout = 5000;  // milliseconds
  int64_t cluster_blacklist_ttl = 60;              // seconds
  int64_t cluster_replica_validity_factor = 10;    // 0: a replica's data are never too old
  bool cluster_replica_no_failover = false;
  bool cluster_allow_replica_migration = true;
  int64_t cluster_migration_barrier = 1;
  bool cluster_require_full_coverage = true;
  bool cluster_allow_reads_when_down = false;
  bool cluster_allow_pubsubshard_when_down = true;
  uint64_t cluster_link_sendbuf_limit = 0;  // bytes; 0: the built-in limit
  std::string cluster_announce_ip;          // empty: the one that other nodes see
  int64_t cluster_announce_port = 0;        // 0: `port`
  int64_t cluster_announce_tls_port = 0;    // 0: `tls-port`
  int64_t cluster_announce_bus_port = 0;    // 0: the port of the bus
  std::string cluster_announce_hostname, cluster_announce_human_nodename;
  EndpointType cluster_preferred_endpoint_type = EndpointType::kIp;
  bool cluster_slot_stats_enabled = false;
  std::string cluster_secret_file;  // empty: nodes have no secret of their own
  bool cluster_require_secret = false;

  // failover groups
  std::string failover_peers;  // config/seeds.h reads it; empty: there is no group
  bool failover_vote_only = false;
  bool failover_on_fault = true;
  std::string failover_on_busy = "none";  // durations.h
  bool failover_plain_clients = false;
  int64_t master_port = 0, sentinel_port = 0;  // 0: none
  std::string sentinel_master_name = "mymaster";
  std::string sentinel_requirepass;  // empty: none

  // backups
  int64_t backup_count = 0;        // other nodes that have a write before it is answered
  int64_t async_backup_count = 0;  // further copies that a group should have
  int64_t min_backup_count = -1;   // -1: the default of a cluster or a group
  PopsWait pops_wait_for_backups = PopsWait::kAuto;
  bool fail_on_indeterminate = true;
  int64_t failover_after = 0;  // milliseconds; 0: an election waits for copies for ever

  std::string notify_keyspace_events;  // its letters; without K and E nothing is published
  int64_t tracking_table_max_keys = 1'000'000;

  // scripts
  ScriptKeys script_keys = ScriptKeys::kAll;
  int64_t busy_reply_threshold = 5000;  // milliseconds; 0: never

  // process
  bool daemonize = false;
  std::string pidfile;  // empty: none, unless daemonize
  std::string redis_version = kDefaultRedisVersion;
  Supervised supervised = Supervised::kNo;
  bool keep_settings = false;
  bool load_kept_settings = true;
  bool settings_in_backups = false;
  std::string restored_users = "kept";
  std::string dir;  // working directory; empty: where it was started. Absolute once it runs

  // monitoring
  int64_t slowlog_log_slower_than = 10000;      // microseconds; 0: every command; negative: none
  int64_t slowlog_max_len = 128;                // entries
  int64_t commandlog_request_larger_than = -1;  // bytes; negative: none
  int64_t commandlog_large_request_max_len = 128;
  int64_t commandlog_reply_larger_than = -1;
  int64_t commandlog_large_reply_max_len = 128;
  int64_t latency_monitor_threshold = 0;  // milliseconds; 0: off
  bool latency_tracking = true;
  std::string latency_tracking_info_percentiles = "50 99 99.9";  // each 0 to 100

  // the HTTP port
  int64_t http_port = 0;  // 0: none
  std::vector<std::string> http_bind = {"127.0.0.1", "-::1"};
  AllowFrom http_console = AllowFrom::kLocal;
  bool http_console_values = false;
  std::vector<std::string> http_hosts;

  // log
  LogLevel loglevel = LogLevel::kNotice;
  LogLineFormat log_format = LogLineFormat::kLegacy;
  LogTimeFormat log_timestamp_format = LogTimeFormat::kLegacy;
  bool crash_log_enabled = true;
  bool hide_user_data_from_log = true;
  std::string logfile;  // empty: stdout
  bool syslog_enabled = false;
  std::string syslog_ident = "redis";
  std::string syslog_facility = "local0";

  // Options that are known and have no effect (redis_rows.cc): those that differ from their
  // default, by name.
  std::map<std::string, std::string, std::less<>> stored;

  // The names of the options that a file, a flag, standard input, a kept change or CONFIG SET has
  // given, even with their default value. The others may be implied (implied.h).
  std::set<Bytes> written;
  // What the start has found out. These are no options, but the rules of implied.cc read them.
  struct Found {
    bool has_redis_conf = false;     // The configuration has the syntax of redis.conf.
    bool has_read_only_dir = false;  // The server cannot write to `dir`.
    bool has_foreign_dump = false;   // Another running server uses dump.rdb.
    bool has_live_aof = false;       // The last run has ended with the AOF on.
    bool has_kept_settings = false;  // The file settings.kept has an entry.
    std::optional<FoundMember> member;

    // Whether the server may write dump.rdb although no option or command asks for that.
    bool may_save_unasked() const { return !has_read_only_dir && !has_foreign_dump; }
  } found;

  // `name` is the option's name in its row, and no alias.
  bool is_written(Bytes name) const { return written.contains(name); }
  bool has_failover_group() const { return !failover_peers.empty(); }
  bool has_bus() const { return cluster_enabled || has_failover_group(); }

  // The port for clients at which other nodes of a cluster reach this one.
  int64_t port_for_nodes() const { return tls_cluster ? tls_port : port; }
};

}  // namespace cobnut
