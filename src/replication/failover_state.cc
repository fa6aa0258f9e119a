#include "replication/failover_state.h"

#include <algorithm>
#include <utility>

namespace cobnut::replication {

bool Handover::is_meant(const FailoverOrder& order, const ReplicaStats& replica) {
  return order.host.empty() || (replica.address == order.host && replica.port == order.port);
}

Bytes Handover::refusal(const FailoverOrder& order, const std::vector<ReplicaStats>& replicas) {
  if (replicas.empty()) return err::kFailoverNoReplicas;
  if (order.force && (order.timeout_ms == 0 || order.host.empty())) return err::kFailoverForce;
  const auto meant =
      std::ranges::find_if(replicas, [&](const auto& each) { return is_meant(order, each); });
  if (meant == replicas.end()) return err::kFailoverNoSuchReplica;
  const bool is_online = order.host.empty() || meant->state == ReplicaState::kOnline;
  return is_online ? Bytes() : err::kFailoverNotOnline;
}

void Handover::begin(FailoverOrder order, int64_t now_ms) {
  state_ = State::kWaits;
  order_ = std::move(order);
  until_ms_ = order_.timeout_ms == 0 ? INT64_MAX : now_ms + order_.timeout_ms;
}

std::optional<ReplicaStats> Handover::choose(const std::vector<ReplicaStats>& replicas,
                                             int64_t offset, int64_t now_ms) {
  if (state_ != State::kWaits) return std::nullopt;
  const bool forces = order_.force && now_ms >= until_ms_;
  for (const ReplicaStats& replica : replicas) {
    if (!is_meant(order_, replica) || replica.state != ReplicaState::kOnline) continue;
    if (replica.offset != offset && !forces) continue;
    state_ = State::kHandsOver;
    return replica;
  }
  return std::nullopt;
}

}  // namespace cobnut::replication
