// Decides which nodes have failed. A node is suspected (PFAIL) when it is silent towards this node
// for the node timeout. It has failed (FAIL) when most voters say so. The bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void suspect_silent_nodes(BusContext& bus);  // each tick
void review_reports(BusContext& bus);        // once a second
// The gossip of `reporter` says whether it can reach `node`.
void take_report(BusContext& bus, const Node& reporter, Node& node, bool is_failing);
void take_fail_message(BusContext& bus, const Node& sender, Bytes failed_id);
// The node has answered the ping that was open. The epoch is that of its master, or its own.
void take_answer(BusContext& bus, Node& node, uint64_t master_epoch);

}  // namespace cobnut::cluster
