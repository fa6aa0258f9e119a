#include "metrics/prometheus_names.h"

#include <algorithm>

namespace cobnut {
namespace {

enum class Form : uint8_t { kGauge, kCounter, kOfMaster, kSecondsOfUs };

struct Exception {
  std::string_view field;
  std::string_view name;  // after `redis_`
  Form form = Form::kGauge;
};

// redis_exporter calls some counters gauges. They are gauges here too.
constexpr Exception kExceptions[] = {
    {"active_defrag_hits", "defrag_hits"},
    {"active_defrag_key_hits", "defrag_key_hits"},
    {"active_defrag_key_misses", "defrag_key_misses"},
    {"active_defrag_misses", "defrag_misses"},
    {"allocator_active", "allocator_active_bytes"},
    {"allocator_allocated", "allocator_allocated_bytes"},
    {"allocator_resident", "allocator_resident_bytes"},
    {"aof_base_size", "aof_base_size_bytes"},
    {"aof_current_rewrite_time_sec", "aof_current_rewrite_duration_sec"},
    {"aof_current_size", "aof_current_size_bytes"},
    {"aof_delayed_fsync", "aof_delayed_fsync"},
    {"aof_last_bgrewrite_status", "aof_last_bgrewrite_status"},
    {"aof_last_rewrite_time_sec", "aof_last_rewrite_duration_sec"},
    {"aof_last_write_status", "aof_last_write_status"},
    {"client_recent_max_input_buffer", "client_recent_max_input_buffer_bytes"},
    {"client_recent_max_output_buffer", "client_recent_max_output_buffer_bytes"},
    {"cluster_stats_messages_received", "cluster_messages_received_total"},
    {"cluster_stats_messages_sent", "cluster_messages_sent_total"},
    {"instantaneous_ops_per_sec", "instantaneous_ops_per_second"},  // ours: promtool wants it so
    {"latest_fork_usec", "latest_fork_seconds", Form::kSecondsOfUs},
    {"loading", "loading_dump_file"},
    {"master_last_io_seconds_ago", "master_last_io_seconds_ago", Form::kOfMaster},
    {"master_link_status", "master_link_up", Form::kOfMaster},
    {"master_sync_in_progress", "master_sync_in_progress", Form::kOfMaster},
    {"maxmemory", "memory_max_bytes"},
    {"mem_not_counted_for_evict", "mem_not_counted_for_eviction_bytes"},
    {"migrate_cached_sockets", "migrate_cached_sockets_total"},
    {"process_id", "process_id"},
    {"rdb_current_bgsave_time_sec", "rdb_current_bgsave_duration_sec"},
    {"rdb_last_bgsave_status", "rdb_last_bgsave_status"},
    {"rdb_last_bgsave_time_sec", "rdb_last_bgsave_duration_sec"},
    {"rdb_last_save_time", "rdb_last_save_timestamp_seconds"},
    {"repl_backlog_active", "repl_backlog_is_active"},
    {"repl_backlog_histlen", "repl_backlog_history_bytes"},
    {"repl_backlog_size", "replication_backlog_bytes"},
    {"slave_repl_offset", "slave_repl_offset", Form::kOfMaster},
    {"sync_full", "replica_resyncs_full"},
    {"sync_partial_err", "replica_partial_resync_denied"},
    {"sync_partial_ok", "replica_partial_resync_accepted"},
    {"total_error_replies", "total_error_replies", Form::kCounter},
    {"total_reads_processed", "total_reads_processed", Form::kCounter},
    {"total_writes_processed", "total_writes_processed", Form::kCounter},
    {"unexpected_error_replies", "unexpected_error_replies", Form::kCounter},
    {"used_cpu_sys", "cpu_sys_seconds_total", Form::kCounter},
    {"used_cpu_sys_children", "cpu_sys_children_seconds_total", Form::kCounter},
    {"used_cpu_user", "cpu_user_seconds_total", Form::kCounter},
    {"used_cpu_user_children", "cpu_user_children_seconds_total", Form::kCounter},
    {"used_memory", "memory_used_bytes"},
    {"used_memory_dataset", "memory_used_dataset_bytes"},
    {"used_memory_lua", "memory_used_lua_bytes"},
    {"used_memory_overhead", "memory_used_overhead_bytes"},
    {"used_memory_peak", "memory_used_peak_bytes"},
    {"used_memory_rss", "memory_used_rss_bytes"},
    {"used_memory_scripts", "memory_used_scripts_bytes"},
    {"used_memory_startup", "memory_used_startup_bytes"},
};

}  // namespace

std::optional<PrometheusName> prometheus_name(std::string_view field, MetricKind kind) {
  const auto* exception = std::ranges::find(kExceptions, field, &Exception::field);
  if (exception != std::end(kExceptions)) {
    return PrometheusName{.name = "redis_" + std::string(exception->name),
                          .is_counter = exception->form == Form::kCounter,
                          .names_master = exception->form == Form::kOfMaster,
                          .divisor = exception->form == Form::kSecondsOfUs ? 1e6 : 1};
  }
  // redis_exporter takes every field that begins with `cluster_` for a gauge.
  if (field.starts_with("cluster_")) kind = MetricKind::kGauge;
  if (kind == MetricKind::kInfo) return std::nullopt;
  const bool is_counter = kind == MetricKind::kCounter;
  if (is_counter && field.starts_with("total_")) field.remove_prefix(field.find('_') + 1);
  std::string name = (field.starts_with("cobnut_") ? "" : "redis_") + std::string(field);
  std::ranges::replace(name, '-', '_');
  return PrometheusName{.name = is_counter ? name + "_total" : name, .is_counter = is_counter};
}

std::string prometheus_map_name(std::string_view field, MetricKind kind) {
  return "cobnut_map_" + std::string(field) + (kind == MetricKind::kCounter ? "_total" : "");
}

}  // namespace cobnut
