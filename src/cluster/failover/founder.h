// Chooses the founder of a failover group from the reports of all peers. Peers with the same
// reports choose the same one. The choice never gives up a key that the founder lacks.
// Owner: the bus thread.
#pragma once

#include "base/result.h"
#include "cluster/state/context.h"

namespace cobnut::cluster {

constexpr char kNotAmongPeers[] = "No entry of failover-peers leads to this server";

// The error is a sentence for the operator, which says why no group can form now.
Result<const Peer*> choose_founder(const BusContext& bus);

// Returns the entries of the peers for which `is_chosen` is true, with commas between them.
template <typename Predicate>
std::string labels_of(const BusContext& bus, const Predicate& is_chosen) {
  std::string text;
  for (const Peer& peer : bus.failover.peers)
    if (is_chosen(peer)) text += (text.empty() ? "" : ", ") + peer.label();
  return text;
}

}  // namespace cobnut::cluster
