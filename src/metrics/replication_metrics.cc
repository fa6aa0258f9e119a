// The rows of INFO replication.
#include <algorithm>

#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

// Of a replica, and while all keys of its master arrive. Else there is no such line.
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
    {"Replication", "master_host", kInfo, of_replica<&Replica::master_host>, "of a replica"},
    {"Replication", "master_port", kInfo, of_replica<&Replica::master_port>, "of a replica"},
    {"Replication", "master_link_status", kInfo,
     [](const Stats& stats) -> Value {
       if (!stats.replica) return {};
       return std::string(stats.replica->link_is_up ? "up" : "down");
     },
     "up: the changes of the master arrive"},
    {"Replication", "master_last_io_seconds_ago", kGauge, of_replica<&Replica::master_silent_s>,
     "since the master has sent something; -1: there is no link"},
    {"Replication", "master_sync_in_progress", kGauge, of_replica<&Replica::syncs>,
     "1: all keys arrive, or are loaded"},
    {"Replication", "slave_read_repl_offset", kGauge, of_replica<&Replica::read_offset>,
     "bytes of the stream of changes that have arrived"},
    {"Replication", "slave_repl_offset", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica) return {};
       return stats.replication_offset;
     },
     "bytes of the stream of changes that are applied"},
    {"Replication", "master_sync_total_bytes", kGauge, of_sync<&Replica::sync_bytes>,
     "of all keys as they arrive; 0: not known"},
    {"Replication", "master_sync_read_bytes", kGauge, of_sync<&Replica::sync_read_bytes>,
     "of these, received"},
    {"Replication", "master_sync_left_bytes", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || !stats.replica->syncs) return {};
       return std::max<int64_t>(stats.replica->sync_bytes - stats.replica->sync_read_bytes, 0);
     },
     "of these, to come"},
    {"Replication", "master_sync_perc", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || !stats.replica->syncs) return {};
       const auto all = static_cast<double>(stats.replica->sync_bytes);
       return all > 0 ? static_cast<double>(stats.replica->sync_read_bytes) / all * 100 : 0.0;
     },
     "the same in percent"},
    {"Replication", "master_sync_last_io_seconds_ago", kGauge, of_sync<&Replica::sync_silent_s>,
     "since some of the keys came"},
    {"Replication", "master_link_down_since_seconds", kGauge,
     [](const Stats& stats) -> Value {
       if (!stats.replica || stats.replica->link_is_up) return {};
       return stats.replica->link_down_s;
     },
     "since the link broke; -1: there was none yet"},
    {"Replication", "slave_priority", kGauge, of_replica<&Replica::priority>, "replica-priority"},
    {"Replication", "slave_read_only", kGauge, of_replica<&Replica::read_only>,
     "replica-read-only"},
    {"Replication", "replica_announced", kGauge, of_replica<&Replica::announced>,
     "replica-announced"},
    {"Replication", "cobnut_master_link_errors", kCounter, of_replica<&Replica::link_errors>,
     "attempts to connect that failed, and links that broke"},
    {"Replication", "cobnut_master_commands_failed", kCounter,
     field<&Stats::master_commands_failed>,
     "changes of a master that this server could not repeat; it stays after a promotion"},
    {"Replication", "connected_slaves", kGauge,
     [](const Stats& stats) -> Value { return uint64_t{stats.replicas.size()}; },
     "replicas of this server"},
    {"Replication", "replicas_waiting_psync", kGauge, zero,
     "they get their keys and changes over one connection"},
    {"Replication", "min_slaves_good_slaves", kGauge,
     [](const Stats& stats) -> Value {
       if (stats.replicas_wanted == 0) return {};
       return stats.replicas_good;
     },
     "replicas that count for min-replicas-to-write"},
    {"Replication", "master_failover_state", kInfo, field<&Stats::failover_state>,
     "how far FAILOVER has come"},
    {"Replication", "master_replid", kInfo, field<&Stats::replication_id>,
     "names the history of the data"},
    {"Replication", "master_replid2", kInfo, field<&Stats::second_replication_id>,
     "names the history before; zeros: there was none"},
    {"Replication", "master_repl_offset", kGauge, field<&Stats::replication_offset>,
     "bytes of the stream of changes"},
    {"Replication", "second_repl_offset", kGauge, field<&Stats::second_replication_offset>,
     "where the history before has ended; -1: there was none"},
    {"Replication", "repl_backlog_active", kGauge, flag<&Stats::has_backlog>,
     "1: changes are kept for replicas"},
    {"Replication", "repl_backlog_size", kGauge, field<&Stats::backlog_size>, "repl-backlog-size"},
    {"Replication", "repl_backlog_first_byte_offset", kGauge, field<&Stats::backlog_begin>,
     "of what is kept"},
    {"Replication", "repl_backlog_histlen", kGauge, field<&Stats::backlog_bytes>,
     "bytes that are kept"},
    {"Replication", "cobnut_repl_backlog_disk_bytes", kGauge, field<&Stats::backlog_disk_bytes>,
     "the part of them that is in a file; see repl-backlog-disk-limit"},
};

}  // namespace

std::span<const Metric> replication_rows() { return kReplicationRows; }

}  // namespace cobnut::metric_rows
