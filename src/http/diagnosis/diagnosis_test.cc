#include "http/diagnosis/diagnosis.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "base/errors.h"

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

TEST_CASE("diagnosis: slow requests come before risks, and name their largest part") {
  ServerStats stats;
  stats.replica = ServerStats::Replica{};
  Sample sample = history_with({{"cobnut_requests_slow", 2}}).seconds().back();
  sample.slow_parts = {{static_cast<uint16_t>(WaitKind::kThread), 40'000},
                       {static_cast<uint16_t>(WaitKind::kStore), 800'000}};
  SampleHistory history;
  for (const Sample& each : {sample, sample, Sample{.seconds = 1}}) history.add(each);
  const Diagnosis found = diagnose({stats, history});
  CHECK(found.level == Diagnosis::Level::kWarning);
  CHECK(found.finding ==
        "4 requests in the last 3 seconds took about 420 ms, mostly waiting for a store.");
  REQUIRE(found.others.size() == 1);
  CHECK(found.others[0].finding == "This replica has no link to its master.");
  for (int i = 0; i < 2; i++) history.add({.seconds = 1});
  CHECK(diagnose({stats, history}).others.empty());
}

TEST_CASE("diagnosis: the states of a failover group") {
  ServerStats stats;
  FailoverStats& group = stats.failover.emplace();
  const auto diagnosed = [&] { return diagnose({stats, SampleHistory()}); };
  group.peers.assign(3, {.address = "a:1",
                         .role = PeerRole::kReplica,
                         .is_member = true,
                         .is_reachable = true,
                         .is_in_sync = true});
  PeerStats& peer = group.peers[1];
  peer.address = "b:1";
  group.state = "ok";
  group.can_lose_one = true;
  CHECK(diagnosed().finding == "Healthy.");
  peer.differences = {"maps", "users"};
  CHECK(diagnosed().finding == "b:1 differs from this member in maps, users.");
  group.can_lose_one = peer.is_in_sync = false;
  CHECK(diagnosed().finding == "The failover group cannot lose a member now.");
  CHECK(diagnosed().advice.starts_with("b:1 has not caught up yet."));
  peer.is_reachable = false;
  CHECK(diagnosed().finding == "b:1 does not answer.");
  peer.refusal = "the password is wrong";
  CHECK(diagnosed().finding == "b:1 refuses the login of this member.");
  group.state = "no-majority";
  group.waits_for = "It waits for b:1";
  CHECK(diagnosed().finding == "This member reaches no majority of its group.");
  CHECK(diagnosed().advice == "It waits for b:1.");
}

TEST_CASE("diagnosis: a master that acknowledges writes alone is bad") {
  ServerStats stats;
  stats.cluster.backups_missing = 1;
  stats.cluster.roster = "a,b";
  CHECK(diagnose({stats, SampleHistory()}).level != Diagnosis::Level::kBad);
  stats.cluster.roster = "a";
  CHECK(diagnose({stats, SampleHistory()}).level == Diagnosis::Level::kBad);
}

TEST_CASE("diagnosis: the states of the archive") {
  ServerStats stats{.archive = {.state = ArchiveState::kStandby, .interval_s = 10}};
  const auto diagnosed = [&] { return diagnose({stats, SampleHistory()}); };
  CHECK(diagnosed().advice.empty());
  stats.archive.state = ArchiveState::kOk;
  CHECK(diagnosed().advice == "The archive has every change.");
  stats.archive.age_s = 70;
  CHECK(diagnosed().finding == "Healthy.");
  stats.archive.age_s = 71;
  CHECK(diagnosed().finding == "The archive is behind.");
  stats.archive = {.state = ArchiveState::kFailing, .error = "denied", .age_s = 1};
  CHECK(diagnosed().finding == "The archive is failing.");
  CHECK(diagnosed().advice == "The error is: denied. The newest restorable point is 1 second old.");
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
  CHECK(finding_in(TierState::kOk) == "The AOF cannot be compacted, so it grows.");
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
  CHECK(diagnose({stats, SampleHistory()}).finding == "The map 'user:*' has dead-lettered writes.");
  stats.maps[0].store = StoreStats{.is_up = false, .set_aside = 1};
  CHECK(diagnose({stats, SampleHistory()}).finding ==
        "The store of the map 'user:*' is unreachable.");
  stats.maps[0].store = StoreStats{.follow = FollowStats{}};
  CHECK(diagnose({stats, SampleHistory()}).finding == "The map 'user:*' has no change stream.");
  const auto finding_of = [&](MirrorState state) {
    stats.maps[0].store = StoreStats{.mirror = MirrorStats{.state = state}};
    return diagnose({stats, SampleHistory()}).finding;
  };
  CHECK(finding_of(MirrorState::kFilling) == "The mirror 'user:*' is not whole.");
  CHECK(finding_of(MirrorState::kFull) == "The table of the mirror 'user:*' does not fit.");
  CHECK(finding_of(MirrorState::kWhole) == "Healthy.");
  CHECK(finding_of(MirrorState::kStandby) == "Healthy.");
}

TEST_CASE("diagnosis: a node tells of its backups") {
  ServerStats stats;
  ClusterView cluster;
  cluster.is_down = false;
  const auto finding = [&](float unbacked) {
    const SampleHistory history = history_with({{"cluster_replies_without_backup", unbacked}});
    return diagnose({stats, history, &cluster}).finding;
  };
  CHECK(finding(0) == "This node cannot be sure that it still is a master.");
  stats.cluster.serves = true;
  CHECK(finding(0) == "Healthy.");
  stats.cluster.backups_missing = 2;
  CHECK(finding(0) == "2 replicas are missing.");
  CHECK(finding(1).starts_with("Writes were acknowledged without a synchronous replica"));
  stats.cluster.waits_for = "an id";
  CHECK(finding(1) == "This node waits for others before it takes over.");
}

TEST_CASE("diagnosis: a higher limit is advised only where the curve rises") {
  const ServerStats stats;
  std::vector<CurveStats> curves = {{}, {.map = "page:*", .limits_keys = true}};
  const auto advice = [&](float evicted) {
    const SampleHistory history =
        history_with({{"keyspace_misses", 900}, {"evicted_keys", evicted}});
    return diagnose({.stats = stats, .history = history, .curves = curves}).advice;
  };
  CHECK(advice(900).empty());  // nothing is known yet
  for (CurveStats& curve : curves) curve.points.fill({2 << 20, 2000, 0.5});
  CHECK(advice(900).empty());
  curves[0].points[4] = {4 << 20, 4000, 0.9};
  CHECK(advice(900) == "A maxmemory of 4mb would raise the hit ratio from 50 % to about 90 %.");
  curves[0].points[4].bytes = 100'000;
  CHECK(advice(900).starts_with("A maxmemory of 98kb "));
  curves[1].points[3].hit_ratio = 0.7;
  CHECK(
      advice(900).starts_with("A max-size of 2,000 keys would raise the hit ratio of the map 'p"));
  CHECK(advice(0).empty());
}

TEST_CASE("diagnosis: each error and wait counts without a known cause, but no client's mistake") {
  const ServerStats stats;
  const SampleHistory history;
  for (size_t i = 0; i < kErrorKinds + kWaitKinds; i++) {
    CAPTURE(i);
    Symptoms now{stats, history};
    (i < kErrorKinds ? now.clients.errors[i] : now.clients.waiting[i - kErrorKinds]) = 1;
    const bool is_harmless = i <= static_cast<size_t>(ErrorKind::kRedirect);
    CHECK((diagnose(now).level == Diagnosis::Level::kGood) == is_harmless);
    CHECK(diagnose(now).advice.empty() == is_harmless);
  }
}

TEST_CASE("diagnosis: a cause is a warning until clients feel it, and then explains their errors") {
  ServerStats stats;
  stats.maxmemory = stats.keyspace_bytes = 1000;
  stats.maxmemory_policy = "volatile-lru";
  const SampleHistory history;
  Symptoms now{.stats = stats, .history = history, .clients = {.seconds = 3}};
  CHECK(diagnose(now).level == Diagnosis::Level::kWarning);
  stats.last_save_ok = false;  // a graver risk, which has nothing to do with these errors
  now.clients.errors[static_cast<size_t>(ErrorKind::kMemory)] = 26'600;
  now.clients.errors[static_cast<size_t>(ErrorKind::kStore)] = 1;
  now.clients.errors[static_cast<size_t>(ErrorKind::kTryAgain)] = 100'000;
  CHECK(diagnose(now).level == Diagnosis::Level::kBad);
  CHECK(diagnose(now).finding == "Writes fail with OOM: 26,600 errors in the last 3 seconds.");
  CHECK(diagnose(now).advice.starts_with("The memory is full, and no key has a TTL."));
}

TEST_CASE("diagnosis: the text of an error decides its kind") {
  for (const Bytes text : {err::kWrongType, err::kNoAuth, err::kNoScript, err::kExecAbort,
                           err::kTierTooMuch, err::kStoreUndeclaredKey, Bytes(), Bytes("BUSYKEY x"),
                           Bytes("STORE a CHECK has failed; 'k' is not stored")})
    CHECK(kind_of_error(text) == ErrorKind::kClient);
  CHECK(kind_of_error("MOVED 1 127.0.0.1:7000") == ErrorKind::kRedirect);
  CHECK(kind_of_error("STORE closed; 'k' may or may not be stored") == ErrorKind::kStore);
  CHECK(kind_of_error(std::string(err::kExecRefused).append(err::kMisconf)) == ErrorKind::kDisk);
  CHECK(kind_of_error(err::kIndeterminate) == ErrorKind::kReplicas);
  CHECK(kind_of_error(err::kTierTimeout) == ErrorKind::kTier);
  CHECK(kind_of_error(err::kNoThread) == ErrorKind::kResources);
}

TEST_CASE("diagnosis: errors are remembered for three looks, and a late thread is noticed") {
  std::vector<LoopCounters> loops(2);
  for (LoopCounters& loop : loops) loop.count_error(ErrorKind::kBusy);
  loops[1].tick_due_ms.set(2500);
  ClientWatch watch;
  for (int64_t second = 1; second <= 4; second++) {
    watch.look(loops, second * 1000);
    CHECK(watch.latest().errors[static_cast<size_t>(ErrorKind::kBusy)] == (second == 1 ? 2U : 0U));
    CHECK(watch.recent().errors[static_cast<size_t>(ErrorKind::kBusy)] == (second < 4 ? 2U : 0U));
    CHECK(watch.recent().waiting[static_cast<size_t>(WaitKind::kThread)] == (second < 4 ? 0U : 1U));
  }
}

}  // namespace
}  // namespace cobnut::http
