// Decides whether this node is ready. A rolling restart waits for that before it stops the next
// node. The bus thread.
#pragma once

#include "cluster/state/context.h"
#include "server_state/node_readiness.h"

namespace cobnut::cluster {

// `is_forming`: the seeds of this node answer, and none of them has shown slots.
NodeReadiness readiness_of(const BusContext& bus, bool is_forming);

}  // namespace cobnut::cluster
