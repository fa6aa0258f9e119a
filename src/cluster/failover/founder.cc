#include "cluster/failover/founder.h"

#include <algorithm>
#include <tuple>

#include "cluster/failover/peer_links.h"
#include "cluster/failover/refusals.h"

namespace cobnut::cluster {
namespace {

// Says why the reports allow no choice yet, or returns an empty text.
std::string obstacle_in_reports(const BusContext& bus) {
  const FailoverState& state = bus.failover;
  const auto is_silent = [](const Peer& peer) { return !peer.answers; };
  const auto is_repeated = [&](const Peer& peer) {
    return std::ranges::count(state.peers, peer.id, &Peer::id) > 1;
  };
  const auto differs = [&](const Peer& peer) { return peer.report.peers != state.peers_text; };
  const auto is_busy = [](const Peer& peer) {
    return peer.report.loads || peer.report.membership.is_formed();
  };
  if (const std::string refusals = describe_refusals(bus); !refusals.empty())
    return "The group forms when all peers answer. " + refusals;
  if (const std::string some = labels_of(bus, is_silent); !some.empty())
    return "The group forms when all peers answer. It waits for " + some +
           ". If these run, check their bind and their passwords";
  if (const std::string some = labels_of(bus, is_repeated); !some.empty())
    return "These entries of failover-peers lead to the same server: " + some;
  if (peer_with(bus, bus.myself().id) == nullptr) return kNotAmongPeers;
  if (const std::string some = labels_of(bus, differs); !some.empty())
    return "The group cannot form, because failover-peers is different at " + some;
  if (const std::string some = labels_of(bus, is_busy); !some.empty())
    return "The group waits until the data are loaded at " + some;
  return {};
}

bool has_own_keys(const Peer& peer) {
  return peer.report.has_keys && !peer.report.is_plain_replica;
}

// A plain replica founds a group only on the operator's word. So does an empty server beside one.
bool may_found(const Peer& peer, bool has_plain_replicas) {
  if (peer.report.only_votes) return false;
  return !has_plain_replicas || peer.report.wants_to_found || has_own_keys(peer);
}

}  // namespace

Result<const Peer*> choose_founder(const BusContext& bus) {
  if (std::string obstacle = obstacle_in_reports(bus); !obstacle.empty()) return Error{obstacle};
  const std::vector<Peer>& peers = bus.failover.peers;
  const bool minds_keys = bus.settings.keeps(Safeguard::kFounderHasKeys);
  const Error unrelated = {"The group cannot form, because these peers have unrelated keys: " +
                           labels_of(bus, [](const Peer& peer) { return peer.report.has_keys; }) +
                           ". Stop all but one of them, and empty their directories"};
  if (minds_keys && std::ranges::count_if(peers, has_own_keys) > 1) return unrelated;

  const bool has_plain_replicas =
      std::ranges::any_of(peers, [](const Peer& peer) { return peer.report.is_plain_replica; });
  const auto rank = [&](const Peer& peer) {
    const bool has_keys = minds_keys && peer.report.has_keys;
    return std::tuple(minds_keys && has_own_keys(peer), has_keys, has_keys ? peer.report.offset : 0,
                      peer.id);
  };
  const Peer* founder = nullptr;
  for (const Peer& peer : peers) {
    if (may_found(peer, has_plain_replicas) && (founder == nullptr || rank(*founder) < rank(peer)))
      founder = &peer;
  }
  if (founder == nullptr && !has_plain_replicas)
    return Error{"The group cannot form, because all peers have failover-vote-only"};
  if (founder == nullptr)
    return Error{"The group forms when a replica with the highest offset gets REPLICAOF NO ONE"};

  for (const Peer& peer : peers) {
    if (!minds_keys || !peer.report.has_keys) continue;
    if (peer.report.history != founder->report.history) return unrelated;
    if (peer.report.offset > founder->report.offset) {
      return Error{"The group cannot form around " + founder->label() + ", because " +
                   peer.label() + " has a higher offset. Send REPLICAOF NO ONE there"};
    }
  }
  return founder;
}

}  // namespace cobnut::cluster
