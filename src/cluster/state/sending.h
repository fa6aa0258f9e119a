// Makes the messages of this node, and sends them. A message for a node without an open link is
// lost. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns a message with this node's header. It points into the tables, so send it before they
// change.
BusMessage own_message(BusContext& bus, MessageType type, Bytes data = {});

void send(BusContext& bus, LinkId link, const BusMessage& message);
void send(BusContext& bus, const Node& to, const BusMessage& message);
// Sends the message to all nodes. A kPublishShard goes only to the nodes of this replica set.
void broadcast(BusContext& bus, const BusMessage& message);

// Pings the node, unless a ping is still unanswered on its link. So each PONG there answers a known
// ping.
void ping(BusContext& bus, Node& node);
// `disowns` is as in BusMessage.
void pong(BusContext& bus, LinkId link, bool with_extensions, bool disowns = false);
void pong_to_all(BusContext& bus);

}  // namespace cobnut::cluster
