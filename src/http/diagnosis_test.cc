#include "http/diagnosis.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace cobnut::http {
namespace {

SampleHistory history_with(const std::map<std::string_view, float>& rates) {
  Sample sample{.seconds = 1};
  for (const auto& [series, rate] : rates)
    sample.values.at(static_cast<size_t>(std::ranges::find(kSeries, series) - kSeries.begin())) =
        rate;
  SampleHistory history;
  history.add(sample);
  return history;
}

TEST_CASE("diagnosis: the worst problem is named") {
  ServerStats stats;
  const SampleHistory history = history_with({{"rejected_connections", 1}});
  CHECK(diagnose({stats, SampleHistory()}).finding == "Healthy.");
  CHECK(diagnose({stats, history}).level == Diagnosis::Level::kWarning);
  stats.maxmemory = stats.keyspace_bytes = 1000;
  stats.maxmemory_policy = "allkeys-lru";
  CHECK(diagnose({stats, SampleHistory()}).finding == "Healthy.");
  stats.maxmemory_policy = "noeviction";
  CHECK(diagnose({stats, history}).finding == "The memory is full.");
  stats.replica = ServerStats::Replica{};
  CHECK(diagnose({stats, history}).finding == "This replica has no link to its master.");
  ClusterView cluster;
  cluster.slots_assigned = kSlots - 1;
  CHECK(diagnose({stats, history, &cluster}).finding ==
        "The cluster is down: 1 slot has no owner.");
  CHECK(diagnose({stats, history, &cluster, Readiness::kStopping}).finding == "Stopping.");
}

TEST_CASE("diagnosis: the states of the tier") {
  ServerStats stats;
  const auto finding_in = [&](TierState state) {
    stats.tier.state = state;
    return diagnose({stats, SampleHistory()}).finding;
  };
  CHECK(finding_in(TierState::kFull) == "The tier is full.");
  stats.maxmemory = stats.keyspace_bytes = 1000;
  stats.maxmemory_policy = "noeviction";
  stats.maps = {{.name = "page:*", .tier = MapTierStats{.cold_keys = 5}}};
  CHECK(finding_in(TierState::kOk) == "The memory is full.");
  stats.maps[0].tier->tierable_bytes = 500;
  CHECK(finding_in(TierState::kFull) == "The memory and the tier are full.");
  CHECK(finding_in(TierState::kWriteError) == "Writes to the tier fail.");
  CHECK(finding_in(TierState::kReadError) == "Reads from the tier fail.");
  CHECK(finding_in(TierState::kReadTimeout) == "The disk of the tier does not answer.");
  stats.tier.read_errors = 1;
  CHECK(finding_in(TierState::kOk) == "Healthy.");
  CHECK(diagnose({stats, history_with({{"tier_read_errors", 1}})}).finding.starts_with("Cold"));
  stats.log_on = true;
  stats.log_compaction_ok = false;
  CHECK(finding_in(TierState::kOk) == "The log cannot be compacted, so it grows.");
}

TEST_CASE("diagnosis: the memory is not full while a map makes room") {
  ServerStats stats;
  stats.maxmemory = stats.keyspace_bytes = 1000;
  stats.maxmemory_policy = "noeviction";
  stats.maps = {{.name = "page:*", .keys = 5, .evicted = 1}};
  CHECK(diagnose({stats, SampleHistory()}).finding == "Healthy.");
  stats.maps[0].keys = 0;
  CHECK(diagnose({stats, SampleHistory()}).finding == "The memory is full.");
}

TEST_CASE("diagnosis: a node tells of its stores") {
  ServerStats stats;
  stats.maps = {{.name = "user:*", .store = StoreStats{}}};
  CHECK(diagnose({stats, SampleHistory()}).finding == "Healthy.");
  stats.maps[0].store = StoreStats{.set_aside = 1};
  CHECK(diagnose({stats, SampleHistory()}).finding == "Writes for a store are set aside.");
  stats.maps[0].store = StoreStats{.is_up = false, .set_aside = 1};
  CHECK(diagnose({stats, SampleHistory()}).finding == "A store is away.");
}

TEST_CASE("diagnosis: a node tells of its backups") {
  ServerStats stats;
  ClusterView cluster;
  cluster.is_down = false;
  const auto finding = [&](float unbacked) {
    const SampleHistory history = history_with({{"cluster_replies_without_backup", unbacked}});
    return diagnose({stats, history, &cluster}).finding;
  };
  CHECK(finding(0) == "Commands with keys wait.");
  stats.cluster.serves = true;
  CHECK(finding(0) == "Healthy.");
  stats.cluster.backups_missing = 2;
  CHECK(finding(0) == "2 backups are missing.");
  CHECK(finding(1).starts_with("Writes were answered without a backup"));
  stats.cluster.waits_for = "an id";
  CHECK(finding(1) == "This node waits for others before it takes over.");
}

TEST_CASE("diagnosis: more memory is advised only if evicted keys come back") {
  const ServerStats stats;
  const auto advice = [&](float evicted, float returned) {
    const SampleHistory history = history_with(
        {{"keyspace_misses", 900}, {"evicted_keys", evicted}, {"cobnut_returned_keys", returned}});
    return diagnose({stats, history}).advice;
  };
  CHECK(advice(900, 10).empty());
  CHECK(advice(0, 900).empty());  // they had expired
  CHECK(advice(900, 300).starts_with("At least 33 % of the misses"));
}

}  // namespace
}  // namespace cobnut::http
