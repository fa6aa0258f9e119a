// Keeps a link to each entry of failover-peers, and asks the server there for its report again and
// again. These links belong to addresses, and not to node ids. So they show who is at an address
// now, also if that is a stranger or this node itself. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Makes `bus.failover.peers` the entries of the option, and then the addresses of the other nodes
// in the table. An entry that stays keeps its link and its report.
void update_peers(BusContext& bus);

// Converts a node's address to the form of an entry of failover-peers: host, client port and bus
// port.
Seed entry_of(const BusContext& bus, const NodeAddress& address);

// Connects to the entries and asks them for reports. It is called at each tick. With `is_urgent` it
// asks more often, because this node waits for news.
void maintain_peer_links(BusContext& bus, bool is_urgent);
// Closes the links to all entries. The next tick dials them again.
void close_peer_links(BusContext& bus);
// Closes the links on which others ask this node. They dial and ask again, where they would
// otherwise wait for the answer to a question that this node has dropped.
void close_links_of_askers(BusContext& bus);

// These three ignore the inputs of other links.
void peer_link_connected(BusContext& bus, const input::Connected& opened);
void peer_link_closed(BusContext& bus, LinkId link);
void take_peer_report(BusContext& bus, LinkId link, const BusMessage& header, PeerReport report);

void send_peer_message(BusContext& bus, LinkId link, const PeerMessage& message);

// Returns true if the peer has answered within the node timeout, on whichever link.
bool is_reachable(const BusContext& bus, const Peer& peer);

// Returns the entry at which this node has last answered, or nullptr.
const Peer* peer_with(const BusContext& bus, const NodeId& id);

}  // namespace cobnut::cluster
