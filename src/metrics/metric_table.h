// The table of metrics: one row for each, from which INFO is made. Rows read ServerStats, which
// commands/server/server_stats.cc fills each time, since this directory knows no server, shards or
// clients. src/NEW_OPTION.md shows how to add a metric.
//
// There are no rows for features that do not exist, except where clients and tools expect the
// answer "nothing is going on", as with loading and rdb_bgsave_in_progress. No state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "metrics/archive_stats.h"
#include "metrics/failover_stats.h"
#include "metrics/map_stats.h"
#include "metrics/request_times.h"
#include "metrics/search_index_stats.h"
#include "metrics/tier_stats.h"

namespace cobnut {

// Bytes unless the name says otherwise.
struct ServerStats {
  // the process
  std::string os, executable, config_file, run_id, build_id;
  std::string availability_zone, settings_version;
  uint64_t settings_kept = 0, settings_unapplied = 0, settings_digests = 0;
  bool supervised = false;  // by systemd
  int64_t started_s = 0;    // Unix time
  int64_t process_id = 0;
  int64_t tcp_port = 0;
  int64_t wall_us = 0;
  int64_t uptime_s = 0;
  uint64_t loops = 0, shards = 0;
  double cpu_user_s = 0, cpu_system_s = 0;
  double cpu_user_children_s = 0, cpu_system_children_s = 0;

  // clients
  uint64_t clients = 0;
  int64_t clients_max = 0;
  int64_t clients_blocked = 0;
  uint64_t clients_watching = 0, watches = 0;
  uint64_t keys_waited_for = 0, keys_waited_for_or_gone = 0;
  uint64_t clients_subscribed = 0, clients_tracked = 0;
  uint64_t tracked_keys = 0, tracked_readers = 0, tracked_prefixes = 0;
  uint64_t channels = 0, patterns = 0, shard_channels = 0;  // with a subscriber
  std::string paused_actions;                               // by CLIENT PAUSE: none, write, all
  int64_t pause_left_ms = 0;

  // memory
  uint64_t keyspace_bytes = 0;
  // The general heap and the pools' pages together: in blocks, in spans that have blocks, resident.
  uint64_t allocator_allocated = 0, allocator_active = 0, allocator_resident = 0;
  uint64_t pages_mapped = 0, pages_free = 0, pages_dirty = 0;
  uint64_t pool_used = 0, pool_committed = 0;  // blocks of entries, and the spans for them
  double metadata_percent_allowed = 0;
  uint64_t process_resident = 0, process_resident_peak = 0;
  uint64_t machine_bytes = 0;
  uint64_t maxmemory = 0, withheld_bytes = 0;
  uint64_t memory_at_start = 0, memory_peak = 0;  // keyspace_bytes at the start and at its peak
  uint64_t entry_bytes = 0;                       // the part of keyspace_bytes in keys and values
  CompressionStats compression;
  uint64_t compressed_blocks = 0, compressed_block_bytes = 0, block_saved_bytes = 0;
  uint64_t block_decompressions = 0;
  // The part of keyspace_bytes in dictionaries, contexts, samples and cached blocks.
  uint64_t compression_overhead = 0;
  uint64_t shards_repacking = 0;
  uint64_t hash_layouts = 0, hash_layout_bytes = 0;
  TierStats tier;
  ArchiveStats archive;
  uint64_t query_bytes = 0, query_bytes_peak = 0, query_bytes_limit = 0, cursor_bytes = 0;
  uint64_t queries_waiting = 0, query_waits = 0;
  uint64_t client_buffer_bytes = 0;  // input and output buffers of all clients
  bool cluster_enabled = false;
  uint64_t cluster_links = 0, cluster_link_bytes = 0, migrate_links = 0;
  struct Cluster {
    std::string copies_behind, roster, waits_for;
    uint64_t backups_missing = 0, other_backup_counts = 0, replies_without_backup = 0, moves = 0;
    uint64_t secrets = 0, logins_refused = 0, logins_failed = 0;
    bool is_settled = false, is_whole = false, serves = false;
    std::string console_ip;
    uint64_t console_port = 0;
  } cluster;
  std::optional<FailoverStats> failover;  // only in a failover group
  uint64_t client_input_most = 0, client_output_most = 0;
  std::string maxmemory_policy, allocator;

  // HOTKEYS
  bool hotkeys_active = false;
  std::optional<uint64_t> hotkeys_overhead_ms;  // nothing: it has no results

  // scripts
  uint64_t scripts = 0, scripts_evicted = 0, script_bytes = 0;
  uint64_t lua_bytes = 0;  // the part of script_bytes in interpreters
  uint64_t proven_script_calls = 0, unproven_script_calls = 0;
  uint64_t libraries = 0, functions = 0;

  // counters, of all loops and shards
  uint64_t connections_received = 0, connections_rejected = 0, accepts_failed = 0;
  uint64_t connections_moved = 0, clients_gathered = 0;
  uint64_t denied_logins = 0, denied_commands = 0, denied_keys = 0, denied_channels = 0;
  uint64_t denied_certificates = 0;
  uint64_t commands = 0, errors = 0, commands_queued = 0, transactions_queued = 0;
  uint64_t net_input_bytes = 0, net_output_bytes = 0, reads = 0, writes = 0;
  double commands_per_s = 0, input_bytes_per_s = 0, output_bytes_per_s = 0;
  uint64_t query_buffer_limit_disconnections = 0, output_buffer_limit_disconnections = 0;
  uint64_t turns = 0, batches = 0;
  uint64_t keyspace_hits = 0, keyspace_misses = 0, expired_keys = 0, evicted_keys = 0;
  uint64_t changes = 0, clients_evicted = 0, returned_keys = 0, expired_fields = 0;
  int64_t exceeded_ms = 0, exceeded_total_ms = 0;  // more than maxmemory: now, and in all
  uint64_t blocks_moved = 0, keys_not_moved = 0, defrag_us = 0, defrag_percent = 0;
  int64_t defrag_now_ms = 0;  // since when it has been running
  uint64_t values_waiting_to_be_freed = 0, values_freed_in_slices = 0;

  // persistence
  bool loading = false, saving = false, last_save_ok = true;
  int64_t loading_began_s = 0;
  uint64_t loading_bytes = 0, loaded_bytes = 0, loading_used_memory = 0;
  uint64_t changes_since_save = 0, saves = 0;
  uint64_t save_value_bytes = 0, save_name_bytes = 0;
  uint64_t last_load_keys = 0, last_load_expired = 0;
  uint64_t unsupported_keys_skipped = 0, unsupported_commands_skipped = 0;
  int64_t last_save_s = 0, last_save_took_s = -1, save_takes_s = -1;

  // the AOF, and its compactions, which write all keys anew
  bool log_on = false, log_write_ok = true;
  uint64_t log_bytes = 0, log_base_bytes = 0, log_base_entry_bytes = 0, log_waiting_bytes = 0;
  uint64_t logged_keys = 0, logged_bytes = 0;  // Sums::logged()
  uint64_t log_files = 0, log_kept_files = 0, log_slow_syncs = 0;
  uint64_t log_written = 0, log_copied = 0, log_compaction_copied = 0;  // bytes since the start
  bool log_compaction_runs = false, log_compaction_scheduled = false, log_compaction_ok = true;
  uint64_t log_compactions = 0;
  int64_t log_compaction_took_s = -1, log_compaction_takes_s = -1;

  // replication; times in seconds, -1: there is none
  std::string replication_id, second_replication_id;
  int64_t replication_offset = 0, second_replication_offset = -1;
  struct Replica {  // what only a replica has
    std::string master_host;
    int64_t master_port = 0, master_silent_s = -1, link_down_s = -1;
    bool link_is_up = false, syncs = false;
    int64_t read_offset = 0;
    int64_t sync_bytes = 0, sync_read_bytes = 0, sync_silent_s = -1;
    int64_t priority = 0;
    bool read_only = true, announced = true;
    uint64_t link_errors = 0;
    bool has_diverged = false;  // as in ReplicationStats
  };
  std::optional<Replica> replica;
  uint64_t min_backups = 0;
  bool is_without_backup = false;
  uint64_t master_commands_failed = 0, master_commands_doubtful = 0;  // they stay after a promotion
  struct OwnReplica {                                                 // as INFO shows it
    std::string address, state;
    int64_t port = 0, offset = 0, lag_s = 0;
  };
  std::vector<OwnReplica> replicas;
  std::string failover_state = "no-failover";
  bool has_backlog = false;
  int64_t backlog_begin = 0, backlog_bytes = 0;
  uint64_t backlog_size = 0, backlog_memory = 0, backlog_disk_bytes = 0;
  int64_t replicas_wanted = 0, replicas_good = 0;  // min-replicas-to-write
  uint64_t syncs_full = 0, syncs_partial = 0, syncs_refused = 0, spare_batches = 0;
  uint64_t replication_input_bytes = 0, replication_output_bytes = 0;
  uint64_t replicas_memory = 0;  // the part of backlog_memory that only slow replicas need
  int64_t stop_left_ms = -1;

  // maps, in the order of their definitions
  std::vector<MapStats> maps;
  std::string maps_digest;
  bool maps_differ_from_master = false;

  // search indexes, by name
  std::vector<SearchIndexStats> indexes;
  std::vector<std::string> missing_indexes;  // MissingIndexes::descriptions()
  // databases, by number
  struct Database {
    uint64_t keys = 0, expiring = 0, with_expiring_fields = 0;
  };
  std::vector<Database> databases;

  // commands that were asked for since the start or CONFIG RESETSTAT, and errors by their code;
  // both sorted by name
  struct Command {
    std::string name;
    uint64_t calls = 0, nanoseconds = 0, rejected = 0, failed = 0;
    std::vector<double> percentiles_ns;  // empty: not tracked
  };
  std::vector<Command> commands_run;
  std::vector<double> percentiles;  // which ones, 0 to 100
  std::map<std::string, uint64_t> errors_by_code;

  std::optional<RequestTotals> requests;  // It has 4 KB, so only its own section fills it.
};

enum class MetricKind : uint8_t {
  kInfo,  // a text, or a number that names something: not for Prometheus
  kGauge,
  kCounter,  // only grows, until CONFIG RESETSTAT
};

// Text: as it stands. Nothing: INFO has no such line now.
using MetricValue = std::variant<std::monostate, uint64_t, int64_t, double, std::string>;

struct Metric {
  std::string_view section;  // the INFO section, as its heading is printed
  std::string_view name;     // the field's name in INFO
  MetricKind kind;
  MetricValue (*get)(const ServerStats&);
  std::string_view doc;
  int digits = 2;  // decimal places, if the value is a double
};

std::span<const Metric> metric_table();  // grouped by section, in INFO's order

// A set of sections of INFO.
using InfoSections = uint32_t;
namespace info_section {
constexpr InfoSections kServer = 1 << 0, kClients = 1 << 1, kMemory = 1 << 2, kPersistence = 1 << 3,
                       kStats = 1 << 4, kReplication = 1 << 5, kCpu = 1 << 6, kHotkeys = 1 << 7,
                       kModules = 1 << 8, kCommandstats = 1 << 9, kErrorstats = 1 << 10,
                       kLatencystats = 1 << 11, kCluster = 1 << 12, kMaps = 1 << 13,
                       kSearch = 1 << 14, kTier = 1 << 15, kKeyspace = 1 << 16, kFailover = 1 << 17,
                       kRequests = 1 << 18;
constexpr InfoSections kAll = UINT32_MAX;
constexpr InfoSections kDefault = kAll & ~(kCommandstats | kLatencystats | kRequests);
}  // namespace info_section

// The sections with these names ("server", "clients", ..., any case). "all" and "everything" stand
// for kAll. "default", or no name at all, stands for kDefault. Unknown names are ignored.
InfoSections info_sections(std::span<const std::string_view> names);
std::string info_text(const ServerStats& stats, InfoSections sections);

// As printf's "%.*f".
std::string fixed_point_text(double value, int digits);
// "1.50M", as Redis writes sizes for people.
std::string human_bytes(uint64_t bytes);

}  // namespace cobnut
