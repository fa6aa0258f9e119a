// Judges whether the ports for clients can be reached (rule 15 of README.md). Each member reports
// for how long the ports of the others have been silent, while their bus has answered.
// Owner: the bus thread.
#pragma once

#include <map>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns for how many milliseconds this node has missed a port of each peer. Peers whose ports
// answer are left out.
std::map<NodeId, int64_t> missed_ports(const BusContext& bus);

// Returns true if a majority of the members have long missed a port of this node.
bool has_blocked_port(const BusContext& bus);

// Returns true if a majority report a port of this member as silent, however briefly.
bool has_silent_port(const BusContext& bus, const NodeId& id);

// Returns true from the first report of a majority that a port of this node is silent, until a
// master should have given way for that.
bool may_have_blocked_port(const BusContext& bus);

// Returns true if most members have answered this node for the node timeout, but have sent nothing
// on links of their own. They cannot dial its bus port.
bool is_out_of_reach(const BusContext& bus);

// Returns true from the first signs of that on.
bool may_be_out_of_reach(const BusContext& bus);

// Returns true if this replica cannot serve all its clients, because they cannot reach it or it
// cannot forward them.
bool is_of_no_use_to_clients(const BusContext& bus);

}  // namespace cobnut::cluster
