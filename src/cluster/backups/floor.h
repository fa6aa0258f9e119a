// The floor is the least number of backups with which a master acknowledges writes. A late replica
// stays in the roster if the floor needs it, so writes wait for it. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns the witnesses of a group's list that hold data, whether they are reachable or not.
NodeIds members_with_data(const BusContext& bus, const CopyList& list);

size_t floor_of(const BusContext& bus, const CopyList& list);

// If `list` is below its floor, this adds the copies of `last`. In a failover group, all other
// members with data follow if those are too few.
void raise_to_floor(const BusContext& bus, const NodeIds& last, CopyList& list);

}  // namespace cobnut::cluster
