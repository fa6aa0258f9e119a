#include "main/valkey_successor.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/clock.h"
#include "base/log.h"
#include "server_state/cluster.h"

namespace cobnut {
namespace {

// All replicas get the command, and those of Redis or an older Valkey would fail on it.
std::vector<ReplicaStats> valkey_candidates(const Server& server) {
  std::vector<ReplicaStats> replicas = server.replication.replication->stats().replicas;
  std::erase_if(replicas, [](const ReplicaStats& replica) { return replica.is_cobnut; });
  if (std::ranges::any_of(replicas, [](const auto& replica) { return replica.node_id.empty(); }))
    return {};
  const std::shared_ptr<const ClusterView> view = server.cluster.cluster->view();
  std::erase_if(replicas, [&](const ReplicaStats& replica) {
    const NodeView* const node = view->find(replica.node_id);
    return node == nullptr || node->has(node_flag::kNoFailover) || !replica.has_keys();
  });
  return replicas;
}

int64_t failover_timeout_ms(Server& server) {
  const OptionsReadGuard reads(server.options);
  return server.options.current().cluster_manual_failover_timeout;
}

}  // namespace

bool owns_slots(const Server& server) {
  return !server.cluster.cluster->newest_view()->myself().slots.empty();
}

void hand_over_to_valkey(Server& server, replication::Replicator& replicator) {
  constexpr std::chrono::milliseconds kPause{5};
  const auto goes_on = [&] { return server.lifecycle.shutdown_may_wait() && owns_slots(server); };
  if (valkey_candidates(server).empty()) return;
  const int64_t timeout_ms = failover_timeout_ms(server);
  replicator.await_replicas(timeout_ms, goes_on);
  if (!goes_on() || !server.pauses.has(PauseReason::kFailover)) return;

  const std::vector<ReplicaStats> replicas = valkey_candidates(server);
  const auto heir = std::ranges::max_element(replicas, {}, &ReplicaStats::position);
  if (heir == replicas.end() || heir->position < static_cast<int64_t>(replicator.position()))
    return;
  log::info("cluster", "Asking replica %s to take over", heir->node_id.c_str());
  replicator.send({"CLUSTER", "FAILOVER", "FORCE", "REPLICAID", heir->node_id});
  // SHUTDOWN ABORT does not end this wait, since the winner would lack later writes.
  const int64_t until_ms = monotonic_clock_ms() + timeout_ms;
  while (owns_slots(server) && !server.lifecycle.hurries() && monotonic_clock_ms() < until_ms)
    std::this_thread::sleep_for(kPause);
}

}  // namespace cobnut
