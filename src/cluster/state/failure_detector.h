// Decides which nodes have failed. A node is suspected (PFAIL) when it is silent towards this node
// for the node timeout. It has failed (FAIL) when most voters say so. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Sets PFAIL on the nodes that have been silent for the node timeout. It is called at each tick.
void suspect_silent_nodes(BusContext& bus);
// Drops old failure reports, and counts the rest again. It is called once a second.
void review_reports(BusContext& bus);
// Notes whether `reporter` can reach `node`, as its gossip says.
void take_report(BusContext& bus, const Node& reporter, Node& node, bool is_failing);
void take_fail_message(BusContext& bus, const Node& sender, Bytes failed_id);
// Notes that the node has answered the open ping.
void take_answer(BusContext& bus, Node& node, const BusMessage& answer);

}  // namespace cobnut::cluster
