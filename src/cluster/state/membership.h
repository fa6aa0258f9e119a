// How nodes enter and leave the table, and how their addresses and names change. Only MEET and
// gossip add a node to a cluster. A failover group takes its nodes and their addresses from
// failover-peers instead. The bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// False: the table of nodes is full.
bool begin_handshake(BusContext& bus, const NodeAddress& address, bool sends_meet);
void drop_old_handshakes(BusContext& bus);
void move_node(BusContext& bus, Node& node, const NodeAddress& address);
void remove_node(BusContext& bus, Node& node);
// Also bans it, and so tells the other nodes to forget it.
void forget_node(BusContext& bus, Node& node, uint64_t seconds);

// Finds the sender of a message, and takes the step of the handshake that the message stands for.
// nullptr: it is a stranger, or the link was closed because it leads to the wrong node.
Node* identify_sender(BusContext& bus, LinkId link, const BusMessage& message);

// `sender` is nullptr for the MEET of a stranger.
void take_gossip(BusContext& bus, const Node* sender, const BusMessage& message);
void take_extensions(BusContext& bus, Node& sender, const BusMessage& message);
bool sender_takes_extensions(const BusMessage& message);

}  // namespace cobnut::cluster
