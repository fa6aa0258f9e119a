#include "http/health.h"

#include <algorithm>

#include "http/json.h"
#include "server_state/failover_group.h"

namespace cobnut::http {
namespace {

// A node of a cluster or of a failover group waits only while the keys arrive. Its master may be a
// node that Kubernetes starts after it.
bool awaits_first_sync(const Server& server, const ReplicationStats& stats) {
  if (stats.link == LinkState::kNone) return false;
  if (stats.link == LinkState::kConnected || stats.has_backlog) return false;  // it has synced
  if (server.sums.sizes().keys > 0) return false;
  return !server.cluster.has_bus() || stats.link == LinkState::kSync;
}

Readiness readiness_in_cluster(NodeReadiness readiness) {
  switch (readiness) {
    case NodeReadiness::kJoining:
      return Readiness::kJoining;
    case NodeReadiness::kSyncing:
      return Readiness::kSyncing;
    case NodeReadiness::kStranded:
      return Readiness::kStranded;
    case NodeReadiness::kLeft:
      return Readiness::kLeft;
    case NodeReadiness::kReady:
      break;
  }
  return Readiness::kReady;
}

const char* status_of(Readiness readiness) {
  constexpr const char* kNames[] = {
      "ready",    "loading",  "syncing",     "joining",      "stranded",           "left",
      "stopping", "indexing", "no-majority", "blocked-port", "unapplied-settings", "vote-only"};
  static_assert(std::size(kNames) == static_cast<size_t>(Readiness::kVoteOnly) + 1);
  return kNames[static_cast<size_t>(readiness)];
}

uint64_t percent_loaded(const SaveState& saving) {
  const uint64_t all = saving.loading_bytes.load();
  return all == 0 ? 0 : std::min(saving.loaded_bytes.load(), all) * 100 / all;
}

HttpResponse probe_answer(HttpStatus status, const Json::Members& members) {
  return {status, Json::object(members).text() + "\n", kJson};
}

}  // namespace

void LoopWatchdog::look(std::span<const LoopCounters> loops, const Lifecycle& lifecycle,
                        int64_t now_ms) {
  const bool may_stand =
      lifecycle.phase() != Phase::kServing || !lifecycle.has_data() || lifecycle.is_in_long_step();
  seen_.resize(loops.size(), {0, now_ms});
  stalled_.reset();
  for (size_t i = 0; i < loops.size(); i++) {
    const uint64_t turns = loops[i].turns.get();
    if (may_stand || turns != seen_[i].turns) seen_[i] = {turns, now_ms};
    if (now_ms - seen_[i].since_ms >= kStallMs) stalled_ = i;
  }
}

Readiness readiness_of(const Server& server) {
  const Phase phase = server.lifecycle.phase();
  if (phase != Phase::kLoading && phase != Phase::kServing) return Readiness::kStopping;
  if (!server.lifecycle.has_data()) return Readiness::kLoading;
  const ReplicationStats stats = server.replication.replication->stats();
  if (stats.stop_left_ms >= 0) return Readiness::kStopping;  // it waits for its replicas first
  const FailoverGroup* const group = server.cluster.group;
  if (group != nullptr && group->view()->state == GroupView::State::kNoMajority)
    return Readiness::kNoMajority;
  if (group != nullptr && group->view()->has_blocked_port) return Readiness::kBlockedPort;
  if (group != nullptr && server.settings.unapplied.load() > 0) return Readiness::kUnapplied;
  if (awaits_first_sync(server, stats)) return Readiness::kSyncing;
  return server.cluster.has_bus() ? readiness_in_cluster(server.cluster.readiness.load())
                                  : Readiness::kReady;
}

HttpResponse answer_live(const LoopWatchdog& watch) {
  const std::optional<size_t> loop = watch.stalled_loop();
  if (!loop) return probe_answer(HttpStatus::kOk, {{"status", "live"}});
  return probe_answer(HttpStatus::kUnavailable, {{"status", "stalled"}, {"loop", *loop}});
}

HttpResponse answer_ready(const Server& server, bool is_strict, bool is_for_reads) {
  Readiness readiness = readiness_of(server);
  if (readiness == Readiness::kStranded && !is_strict) readiness = Readiness::kReady;
  if (readiness == Readiness::kReady && is_strict &&
      std::ranges::any_of(server.search->stats(), &SearchIndexStats::backfilling))
    readiness = Readiness::kIndexing;
  if (readiness == Readiness::kReady && is_for_reads && server.options.current().failover_vote_only)
    readiness = Readiness::kVoteOnly;
  if (readiness == Readiness::kLoading) {
    return probe_answer(HttpStatus::kUnavailable, {{"status", status_of(readiness)},
                                                   {"percent", percent_loaded(server.saving)}});
  }
  // It stays ready, because clients have no other master to turn to.
  if (readiness == Readiness::kReady && server.backups.stats().is_alone)
    return probe_answer(HttpStatus::kOk, {{"status", status_of(readiness)}, {"risk", "no-backup"}});
  return probe_answer(readiness == Readiness::kReady ? HttpStatus::kOk : HttpStatus::kUnavailable,
                      {{"status", status_of(readiness)}});
}

}  // namespace cobnut::http
