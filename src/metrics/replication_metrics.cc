// The rows of INFO replication.
#include <algorithm>

#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

// INFO has the lines of of_replica() only on a replica, and those of of_sync() only during a full
// sync.
using Replica = Stats::Replica;
template <auto kField>
Value of_replica(const Stats& stats) {
  return stats.replica ? value_of(*stats.replica.*kField) : Value();
}
template <auto kField>
Value of_sync(const Stats& stats) {
  return stats.replica && stats.replica->syncs ? of_replica<kField>(stats) : Value();
}

constexpr Metric kReplicationRows[] = {
    {"Replication", "role", kInfo,
     [](const Stats& stats) -> Value { return std::string(stats.replica ? "slave" : "master"); },
     "master, or slave for a replica"},
    {"Replication", "master_host", kInfo, of_replica<&Replica::master_host>,
     "on a replica: the host of its master"},
    {"Replication", "master_port", kInfo, of_replica<&Replica::master_port>,
     "on a replica: the port of its master"},
    {"Replication", "master_link_status", kInfo,
     [](const Stats& stats) -> Value {
       if (!stats.replica) return {};
       return std::string(stats.replica->link_is_up ? "up" : "down");
     },
     "up if this replica has synced and applies changes as they arrive, else down"},
    {"Replication", "master_last_io_seconds_ago", kGauge, of_replica<&Replica::master_silent_s>,
     "seconds since the master last sent data; -1: there is no link"},
    {"Replication", "master_sync_in_progress", kGauge, of_replica<&Replica::syncs>,
     "1 while this replica receives or loads a full sync"},
    {"Replication", "slave_read_repl_offset", kGauge, of_replica<&Replica::read_offset>,
     "the replication offset that this replica has received"},
    {"Replication", "slave_repl_offset", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica) return {};
       return stats.replication_offset;
     },
     "the replication offset that this replica has applied; if it equals master_repl_offset on the "
     "master, nothing is missing"},
    {"Replication", "master_sync_total_bytes", kGauge, of_sync<&Replica::sync_bytes>,
     "the size of the running full sync; 0: unknown"},
    {"Replication", "master_sync_read_bytes", kGauge, of_sync<&Replica::sync_read_bytes>,
     "bytes of the full sync received so far"},
    {"Replication", "master_sync_left_bytes", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || !stats.replica->syncs) return {};
       return std::max<int64_t>(stats.replica->sync_bytes - stats.replica->sync_read_bytes, 0);
     },
     "bytes of the full sync still to come"},
    {"Replication", "master_sync_perc", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || !stats.replica->syncs) return {};
       const auto all = static_cast<double>(stats.replica->sync_bytes);
       return all > 0 ? static_cast<double>(stats.replica->sync_read_bytes) / all * 100 : 0.0;
     },
     "the progress of the full sync, in percent"},
    {"Replication", "master_sync_last_io_seconds_ago", kGauge, of_sync<&Replica::sync_silent_s>,
     "seconds since data of the full sync last arrived"},
    {"Replication", "master_link_down_since_seconds", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || stats.replica->link_is_up) return {};
       return stats.replica->link_down_s;
     },
     "seconds since the link to the master broke; -1: this replica has had none yet"},
    {"Replication", "slave_priority", kGauge, of_replica<&Replica::priority>,
     "the option replica-priority, or 0 while the data may differ from the master's"},
    {"Replication", "slave_read_only", kGauge, of_replica<&Replica::read_only>,
     "the option replica-read-only"},
    {"Replication", "replica_announced", kGauge, of_replica<&Replica::announced>,
     "the option replica-announced"},
    {"Replication", "cobnut_master_link_errors", kCounter, of_replica<&Replica::link_errors>,
     "failed attempts to connect to the master, and broken links"},
    {"Replication", "cobnut_master_commands_failed", kCounter,
     field<&Stats::master_commands_failed>,
     "replicated commands that could not be applied; the count stays after a promotion"},
    {"Replication", "cobnut_master_commands_doubtful", kCounter,
     field<&Stats::master_commands_doubtful>,
     "JSON commands of a Redis master that may have made another document here"},
    {"Replication", "cobnut_min_backups", kGauge, field<&Stats::min_backups>,
     "synchronous replicas that this master keeps waiting for; 0: it goes on alone if they are "
     "late"},
    {"Replication", "cobnut_without_backup", kGauge, field<&Stats::is_without_backup>,
     "1 if this master should have synchronous replicas, and acknowledges writes without any"},
    {"Replication", "connected_slaves", kGauge,
     [](const Stats& stats) -> Value { return uint64_t{stats.replicas.size()}; },
     "replicas of this server"},
    {"Replication", "replicas_waiting_psync", kGauge, zero,
     "always 0: there is no dual-channel replication"},
    {"Replication", "min_slaves_good_slaves", kGauge,
     [](const Stats& stats) -> Value {
       if (stats.replicas_wanted == 0) return {};
       return stats.replicas_good;
     },
     "replicas that count for min-replicas-to-write"},
    {"Replication", "master_failover_state", kInfo, field<&Stats::failover_state>,
     "the state of a FAILOVER command"},
    {"Replication", "master_replid", kInfo, field<&Stats::replication_id>, "the replication id"},
    {"Replication", "master_replid2", kInfo, field<&Stats::second_replication_id>,
     "the previous replication id; zeros: there was none"},
    {"Replication", "master_repl_offset", kGauge, field<&Stats::replication_offset>,
     "the replication offset, in bytes"},
    {"Replication", "second_repl_offset", kGauge, field<&Stats::second_replication_offset>,
     "the offset at which master_replid2 ended; -1: there was none"},
    {"Replication", "repl_backlog_active", kGauge, field<&Stats::has_backlog>,
     "1 if there is a replication backlog"},
    {"Replication", "repl_backlog_size", kGauge, field<&Stats::backlog_size>,
     "the option repl-backlog-size"},
    {"Replication", "repl_backlog_first_byte_offset", kGauge, field<&Stats::backlog_begin>,
     "the replication offset at which the backlog begins"},
    {"Replication", "repl_backlog_histlen", kGauge, field<&Stats::backlog_bytes>,
     "bytes in the backlog"},
    {"Replication", "cobnut_repl_backlog_disk_bytes", kGauge, field<&Stats::backlog_disk_bytes>,
     "the part of the backlog that is on disk; near repl-backlog-disk-limit, a slow replica risks "
     "a full sync"},
};

}  // namespace

std::span<const Metric> replication_rows() { return kReplicationRows; }

}  // namespace cobnut::metric_rows
