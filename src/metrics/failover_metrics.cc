// The rows of INFO failover.
#include <algorithm>
#include <cstdint>

#include "metrics/failover_stats.h"
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

template <auto kField>
Value of_group(const Stats& stats) {
  return stats.failover ? value_of(*stats.failover.*kField) : Value();
}

Value count_peers(const Stats& stats, bool (*counts)(const PeerStats&)) {
  if (!stats.failover) return {};
  return static_cast<uint64_t>(std::ranges::count_if(stats.failover->peers, counts));
}

template <bool PeerStats::*kField>
Value count_members(const Stats& stats) {
  return count_peers(stats, [](const PeerStats& peer) { return peer.is_member && peer.*kField; });
}

Value count_differing_peers(const Stats& stats) {
  return count_peers(stats, [](const PeerStats& peer) { return !peer.differences.empty(); });
}

constexpr Metric kFailoverMetrics[] = {
    {"Failover", "failover_state", kInfo, of_group<&FailoverStats::state>,
     "ok, electing, forming, plain-replica, no-majority or removed; only a server with "
     "failover-peers has this section"},
    {"Failover", "failover_master", kInfo, of_group<&FailoverStats::master>,
     "host:port of the master; empty: this member knows none that may serve"},
    {"Failover", "failover_epoch", kGauge, of_group<&FailoverStats::epoch>,
     "the epoch in which the newest known master was elected; each failover raises it"},
    {"Failover", "failover_members", kGauge, of_group<&FailoverStats::members>,
     "members of the group, including those that only vote"},
    {"Failover", "failover_members_reachable", kGauge, count_members<&PeerStats::is_reachable>,
     "members that have answered within cluster-node-timeout, including this one"},
    {"Failover", "failover_members_in_sync", kGauge, count_members<&PeerStats::is_in_sync>,
     "the master, and the replicas in the in-sync replica set that have caught up"},
    {"Failover", "failover_can_lose_one", kGauge, of_group<&FailoverStats::can_lose_one>,
     "1 if any one member may fail now, and the group keeps every acknowledged write"},
    {"Failover", "failover_ready", kGauge, of_group<&FailoverStats::is_ready>,
     "1 if the group counts this server as a member, it has caught up, and it reaches a majority"},
    {"Failover", "failover_peers_differing", kGauge, count_differing_peers,
     "peers whose users, maps or options differ from those of this member"},
    {"Failover", "failover_waits_for", kInfo, of_group<&FailoverStats::waits_for>,
     "a sentence that says why there is no master, or empty"},
    {"Failover", "failover_at_risk", kInfo, of_group<&FailoverStats::risk>,
     "a sentence that says why the group cannot lose a member now, or empty"},
};

}  // namespace

std::span<const Metric> failover_metrics() { return kFailoverMetrics; }

}  // namespace cobnut::metric_rows
