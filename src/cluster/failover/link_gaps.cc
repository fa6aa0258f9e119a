#include "cluster/failover/link_gaps.h"

#include <algorithm>
#include <functional>

#include "cluster/failover/peer_links.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kGapMsMin = 1000;
constexpr int64_t kResendMs = 180;
constexpr int64_t kSlowerMs = 5;    // The usual time of an answer rises by so much at most.
constexpr int64_t kRecentGaps = 8;  // A gap is recent for so many times the shortest one.

// Two gaps stop the service for about as long as the death of the master does.
int64_t shortest_gap_ms(const BusContext& bus) { return std::max(bus.timeout_ms() / 2, kGapMsMin); }

// The answer that ends a gap may be to a question from before it. That is no second gap.
bool is_in_gap(const BusContext& bus, const Peer& peer) {
  return bus.since(std::max(peer.heard_ms, peer.gap_ends_ms.back())) > shortest_gap_ms(bus);
}

// A lost packet delays an answer by at least the shortest timeout of TCP.
bool is_overdue(const BusContext& bus, const Peer& peer) {
  const bool awaits_answer = peer.attempt_ms > peer.heard_ms;
  return bus.since(peer.heard_ms) > kGapMsMin ||
         (awaits_answer && bus.since(peer.attempt_ms) > peer.usual_answer_ms + kResendMs);
}

int64_t recent_gaps(const BusContext& bus, const Peer& peer) {
  const auto is_recent = [&](int64_t ended_ms) {
    return bus.since(ended_ms) < kRecentGaps * shortest_gap_ms(bus);
  };
  return std::ranges::count_if(peer.gap_ends_ms, is_recent) + (is_in_gap(bus, peer) ? 1 : 0);
}

bool is_steady_with_others(const BusContext& bus, const Peer& peer) {
  return is_majority(bus, [&](const Node& member) {
    return &member != &bus.myself() && contains(peer.report.steady, member.id);
  });
}

// Returns true if this node has such trouble with a majority, whose last reports show no gaps among
// themselves. A report that came after a first gap would show it if all members had it.
bool has_trouble_alone(const BusContext& bus, const std::function<bool(const Peer&)>& has_trouble) {
  if (!bus.settings.keeps(Safeguard::kUnsteadyLink)) return false;
  if (std::ranges::none_of(bus.failover.peers, has_trouble)) return false;
  return is_majority(bus, [&](const Node& member) {
    const Peer* const peer = &member != &bus.myself() ? peer_with(bus, member.id) : nullptr;
    return peer != nullptr && has_trouble(*peer) && is_steady_with_others(bus, *peer);
  });
}

}  // namespace

// A restart of the peer is no fault of the link.
void note_gap(const BusContext& bus, Peer& peer, const PeerReport& report) {
  if (report.token != peer.report.token) {
    peer.gap_ends_ms = {kNever, kNever};
  } else {
    if (is_in_gap(bus, peer)) peer.gap_ends_ms = {peer.gap_ends_ms.back(), bus.now_ms};
    if (is_overdue(bus, peer)) peer.overdue_ms = bus.now_ms;
  }
  peer.usual_answer_ms = std::min(bus.since(peer.attempt_ms), peer.usual_answer_ms + kSlowerMs);
}

NodeIds steady_members(const BusContext& bus) {
  NodeIds steady;
  for (const Peer& peer : bus.failover.peers)
    if (recent_gaps(bus, peer) == 0) add_once(steady, peer.id);
  return steady;
}

bool has_unsteady_link(const BusContext& bus) {
  return has_trouble_alone(bus, [&](const Peer& peer) { return recent_gaps(bus, peer) > 1; });
}

bool may_have_unsteady_link(const BusContext& bus) {
  return has_trouble_alone(bus, [&](const Peer& peer) {
    return is_overdue(bus, peer) || bus.since(peer.overdue_ms) < bus.timeout_ms() ||
           recent_gaps(bus, peer) > 0;
  });
}

bool is_unsteady_member(const BusContext& bus, const NodeId& id) {
  const Peer* const peer = id != bus.myself().id ? peer_with(bus, id) : nullptr;
  if (peer == nullptr || recent_gaps(bus, *peer) <= 1) return false;
  const NodeIds steady = steady_members(bus);
  return bus.settings.keeps(Safeguard::kUnsteadyLink) &&
         is_majority(bus, [&](const Node& member) { return contains(steady, member.id); });
}

}  // namespace cobnut::cluster
