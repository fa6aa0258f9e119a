// Keeps a link open to each node, and decides when a node is pinged. The bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void link_connected(BusContext& bus, LinkId link);
void link_closed(BusContext& bus, LinkId link);
void close_link(BusContext& bus, LinkId link);  // 0: none
// A message has shown which node opened this link. Its older link is closed.
void adopt_link(BusContext& bus, LinkId link, Node& node);

void maintain_links(BusContext& bus);  // each tick
void ping_at_random(BusContext& bus);  // once a second

}  // namespace cobnut::cluster
