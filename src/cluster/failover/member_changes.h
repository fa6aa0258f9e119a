// Keeps the table of nodes and the lists of members of a formed group up to date, and says which
// members the master wants in its next roster. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if the peer's last report shows it in this node's group.
bool is_in_own_group(const BusContext& bus, const Peer& peer);

// Returns the node with this id. If the table lacks it, it is added as a replica without an
// address.
Node& node_of_group(BusContext& bus, const NodeId& id);

// Takes the newest lists that the roster or a report shows.
void adopt_member_lists(BusContext& bus);

// Adds the nodes of this group, gives them the addresses of their entries, and removes the nodes
// that nothing names any more. Only this function changes the table of a failover group.
void update_table(BusContext& bus);

// Returns true if every peer that answers has the same failover-peers as this node.
bool peers_agree(const BusContext& bus);

// Returns the witnesses for the master's next roster, in the order of their ids.
NodeIds wanted_members(const BusContext& bus);

// Returns backup-count, or its default for a group of this size.
size_t backup_count_for(const FailoverSettings& settings, size_t members);

}  // namespace cobnut::cluster
