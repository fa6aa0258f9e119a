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

// Redis and Valkey log a warning for each extension of a heartbeat that they do not know.
enum class Extensions : uint8_t { kOfRedis7, kStandard, kOfCobnut };
inline Extensions extensions_for(bool takes_extensions, bool is_cobnut) {
  if (!takes_extensions) return Extensions::kOfRedis7;
  return is_cobnut ? Extensions::kOfCobnut : Extensions::kStandard;
}
inline Extensions extensions_for(const Node& node) {
  return extensions_for(node.takes_extensions, node.make == Node::Make::kCobnut);
}

// Pings the node, unless a ping is still unanswered on its link. So each PONG there answers a known
// ping.
void ping(BusContext& bus, Node& node);
// `disowns` is as in BusMessage.
void pong(BusContext& bus, LinkId link, Extensions known, bool disowns = false);
void pong_to_all(BusContext& bus);

}  // namespace cobnut::cluster
