#include "http/diagnosis.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace cobnut::http {
namespace {

History history_with(const std::map<std::string_view, float>& rates) {
  Sample sample{.seconds = 1};
  for (const auto& [series, rate] : rates)
    sample.values.at(static_cast<size_t>(std::ranges::find(kSeries, series) - kSeries.begin())) =
        rate;
  History history;
  history.add(sample);
  return history;
}

TEST_CASE("verdict: the worst problem is named") {
  MetricFacts facts;
  const History history = history_with({{"rejected_connections", 1}});
  CHECK(verdict_of({facts, History()}).finding == "Healthy.");
  CHECK(verdict_of({facts, history}).level == Verdict::Level::kWarning);
  facts.maxmemory = facts.keyspace_bytes = 1000;
  facts.maxmemory_policy = "allkeys-lru";
  CHECK(verdict_of({facts, History()}).finding == "Healthy.");
  facts.maxmemory_policy = "noeviction";
  CHECK(verdict_of({facts, history}).finding == "The memory is full.");
  facts.replica = MetricFacts::Replica{};
  CHECK(verdict_of({facts, history}).finding == "This replica has no link to its master.");
  ClusterView cluster;
  cluster.slots_assigned = kSlots - 1;
  CHECK(verdict_of({facts, history, &cluster}).finding ==
        "The cluster is down: 1 slot has no owner.");
  CHECK(verdict_of({facts, history, &cluster, Readiness::kStopping}).finding == "Stopping.");
}

TEST_CASE("verdict: the states of the tier") {
  MetricFacts facts;
  const auto finding_in = [&](TierState state) {
    facts.tier.state = state;
    return verdict_of({facts, History()}).finding;
  };
  CHECK(finding_in(TierState::kFull) == "The tier is full.");
  facts.maxmemory = facts.keyspace_bytes = 1000;
  facts.maxmemory_policy = "noeviction";
  facts.maps = {{.name = "page:*", .tier = MapTierFacts{.cold_keys = 5}}};
  CHECK(finding_in(TierState::kOk) == "The memory is full.");
  facts.maps[0].tier->tierable_bytes = 500;
  CHECK(finding_in(TierState::kFull) == "The memory and the tier are full.");
  CHECK(finding_in(TierState::kWriteError) == "Writes to the tier fail.");
  CHECK(finding_in(TierState::kReadError) == "Reads from the tier fail.");
  CHECK(finding_in(TierState::kReadTimeout) == "The disk of the tier does not answer.");
  facts.tier.read_errors = 1;
  CHECK(finding_in(TierState::kOk) == "Healthy.");
  CHECK(verdict_of({facts, history_with({{"tier_read_errors", 1}})}).finding.starts_with("Cold"));
  facts.log_on = true;
  facts.log_cycle_ok = false;
  CHECK(finding_in(TierState::kOk) == "The log cannot be compacted, so it grows.");
}

TEST_CASE("verdict: the memory is not full while a map makes room") {
  MetricFacts facts;
  facts.maxmemory = facts.keyspace_bytes = 1000;
  facts.maxmemory_policy = "noeviction";
  facts.maps = {{.name = "page:*", .keys = 5, .evicted = 1}};
  CHECK(verdict_of({facts, History()}).finding == "Healthy.");
  facts.maps[0].keys = 0;
  CHECK(verdict_of({facts, History()}).finding == "The memory is full.");
}

TEST_CASE("verdict: a node tells of its stores") {
  MetricFacts facts;
  facts.maps = {{.name = "user:*", .store = StoreFacts{}}};
  CHECK(verdict_of({facts, History()}).finding == "Healthy.");
  facts.maps[0].store = StoreFacts{.set_aside = 1};
  CHECK(verdict_of({facts, History()}).finding == "Writes for a store are set aside.");
  facts.maps[0].store = StoreFacts{.is_up = false, .set_aside = 1};
  CHECK(verdict_of({facts, History()}).finding == "A store is away.");
}

TEST_CASE("verdict: a node tells of its backups") {
  MetricFacts facts;
  ClusterView cluster;
  cluster.is_down = false;
  const auto finding = [&](float unbacked) {
    const History history = history_with({{"cluster_replies_without_backup", unbacked}});
    return verdict_of({facts, history, &cluster}).finding;
  };
  CHECK(finding(0) == "Commands with keys wait.");
  facts.cluster.serves = true;
  CHECK(finding(0) == "Healthy.");
  facts.cluster.backups_missing = 2;
  CHECK(finding(0) == "2 backups are missing.");
  CHECK(finding(1).starts_with("Writes were answered without a backup"));
  facts.cluster.waits_for = "an id";
  CHECK(finding(1) == "This node waits for others before it takes over.");
}

TEST_CASE("verdict: more memory is advised only if evicted keys come back") {
  const MetricFacts facts;
  const auto advice = [&](float evicted, float returned) {
    const History history = history_with(
        {{"keyspace_misses", 900}, {"evicted_keys", evicted}, {"cobnut_returned_keys", returned}});
    return verdict_of({facts, history}).advice;
  };
  CHECK(advice(900, 10).empty());
  CHECK(advice(0, 900).empty());  // they had expired
  CHECK(advice(900, 300).starts_with("At least 33 % of the misses"));
}

}  // namespace
}  // namespace cobnut::http
