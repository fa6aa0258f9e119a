// Keeps a link open to each node, and decides when a node is pinged. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void link_connected(BusContext& bus, LinkId link);
void link_closed(BusContext& bus, LinkId link);
// Closes the link. It does nothing if `link` is 0.
void close_link(BusContext& bus, LinkId link);
// Records that `node` has opened this link, as its first message has shown. The node's older
// inbound link is closed.
void adopt_link(BusContext& bus, LinkId link, Node& node);
// Records that bytes from `node` have come on this link.
void hear(const BusContext& bus, Node& node, LinkId link);

// Opens missing links, replaces stuck ones, and sends the pings that are due. It is called at each
// tick.
void maintain_links(BusContext& bus);
// Picks a few nodes at random, and pings the one with the oldest PONG. It is called once a second.
void ping_at_random(BusContext& bus);

}  // namespace cobnut::cluster
