// Carries out the subcommands of CLUSTER that change something. The errors have the words of Redis,
// because tools look for them. A request that is refused changes nothing. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"
#include "cluster/state/election.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

action::Answer carry_out(BusContext& bus, Election& election, ManualFailover& manual,
                         const input::Admin& request);

}  // namespace cobnut::cluster
