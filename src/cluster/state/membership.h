// Adds nodes to the table, removes them, and updates their addresses and names. Only MEET and
// gossip add a node to a cluster. A failover group takes its nodes and their addresses from
// failover-peers instead. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Adds a node under a made-up id, until the server at `address` answers. Returns false if the table
// of nodes is full.
bool begin_handshake(BusContext& bus, const NodeAddress& address, bool sends_meet);
void drop_old_handshakes(BusContext& bus);
NodeAddress address_of_sender(const BusContext& bus, const BusMessage& message, Bytes socket_ip);
void move_node(BusContext& bus, Node& node, const NodeAddress& address);
void remove_node(BusContext& bus, Node& node);
// Removes the node and bans its id for `seconds`. Heartbeats carry the ban, so the other nodes
// forget it too.
void forget_node(BusContext& bus, Node& node, uint64_t seconds);

// Returns the sender of a message, and advances the handshake with it. Returns nullptr if the
// sender is unknown, or if the link was closed because it leads to the wrong node.
Node* identify_sender(BusContext& bus, LinkId link, const BusMessage& message);

// Reads what a heartbeat says about other nodes. `sender` is nullptr for the MEET of an unknown
// node.
void take_gossip(BusContext& bus, const Node* sender, const BusMessage& message);
void take_extensions(BusContext& bus, Node& sender, const BusMessage& message);
bool sender_takes_extensions(const BusMessage& message);
void take_followed_maps(BusContext& bus, Node& sender, LinkId link, const BusMessage& message);
// Returns whether a master with slots follows or mirrors a map for which this node does less.
bool lacks_followed_maps(const BusContext& bus);

}  // namespace cobnut::cluster
