// Says who votes, and what a majority is. In a cluster, the voters are the masters with slots. In a
// failover group, they are the members, and a majority must be one in each list of members. Failure
// reports, elections and leases all count by these functions. Owner: the bus thread.
#pragma once

#include <functional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if the votes and reports of this node may count. In a group that holds for every
// node in the table, because is_majority() decides by the lists of the moment.
bool is_voter(const BusContext& bus, const Node& node);

// Returns what the server log calls the voters.
inline const char* voters_name(const BusContext& bus) {
  return bus.rules.members_vote ? "members" : "masters";
}

// Returns true if the voters for which `counts` is true are a majority. This node may be one.
bool is_majority(const BusContext& bus, const std::function<bool(const Node&)>& counts);

// Returns false if `count` voters are certainly too few for a majority. It takes constant time, so
// a caller can spare is_majority() its walk over a large cluster.
bool may_be_majority(const BusContext& bus, size_t count);

// Returns how many votes are a majority of the newest list of voters. It is meant for the log.
size_t votes_to_win(const BusContext& bus);

// Returns true if a majority of the masters with slots remain without the failing ones for which
// `is_lost` is true. It looks only at the failing nodes.
bool are_most_masters_left(const BusContext& bus, const std::function<bool(const Node&)>& is_lost);

// Returns the voters that are Cobnut nodes, in the order of their ids. Only they can be witnesses.
NodeIds cobnut_voters(const BusContext& bus);

// Returns the newest time such that a majority have answered a ping that left then or later. This
// node counts as having answered now.
int64_t confirmed_at_ms(const BusContext& bus);

// Returns true if a majority have answered this master within the node timeout, or it has no slots.
bool is_heard_by_most(const BusContext& bus);

// Returns for how many milliseconds the node has sent nothing on a link of its own.
int64_t since_last_call(const BusContext& bus, const Node& node);

// Returns true if the master of a failover group answers, but has not acted as the master of its
// epoch for the node timeout. It has started from an older directory, or it cannot dial this node.
bool has_abdicated(const BusContext& bus, const Node& master);

// Returns true if this node has heard nothing from `master` as a master for the node timeout. Only
// then may it vote against it, because the lease of that master may rest on an earlier answer of
// this node.
bool has_missed(const BusContext& bus, const Node& master);

}  // namespace cobnut::cluster
