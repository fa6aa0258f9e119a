#include "replication/failover_command.h"

#include <algorithm>
#include <utility>

namespace cobnut::replication {

bool FailoverCommand::is_meant(const FailoverRequest& failover, const ReplicaStats& replica) {
  return failover.host.empty() ||
         (replica.address == failover.host && replica.port == failover.port);
}

Bytes FailoverCommand::refusal(const FailoverRequest& failover,
                               const std::vector<ReplicaStats>& replicas) {
  if (replicas.empty()) return err::kFailoverNoReplicas;
  if (failover.force && (failover.timeout_ms == 0 || failover.host.empty()))
    return err::kFailoverForce;
  const auto meant =
      std::ranges::find_if(replicas, [&](const auto& each) { return is_meant(failover, each); });
  if (meant == replicas.end()) return err::kFailoverNoSuchReplica;
  const bool is_online = failover.host.empty() || meant->state == ReplicaState::kOnline;
  return is_online ? Bytes() : err::kFailoverNotOnline;
}

void FailoverCommand::begin(FailoverRequest failover, int64_t now_ms) {
  state_ = State::kWaits;
  request_ = std::move(failover);
  until_ms_ = request_.timeout_ms == 0 ? INT64_MAX : now_ms + request_.timeout_ms;
}

std::optional<ReplicaStats> FailoverCommand::choose(const std::vector<ReplicaStats>& replicas,
                                                    int64_t offset, int64_t now_ms) {
  if (state_ != State::kWaits) return std::nullopt;
  const bool forces = request_.force && now_ms >= until_ms_;
  for (const ReplicaStats& replica : replicas) {
    if (!is_meant(request_, replica) || replica.state != ReplicaState::kOnline) continue;
    if (replica.offset != offset && !forces) continue;
    state_ = State::kHandsOver;
    return replica;
  }
  return std::nullopt;
}

}  // namespace cobnut::replication
