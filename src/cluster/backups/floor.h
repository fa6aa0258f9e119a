// The floor is the minimum number of synchronous replicas that a master needs to acknowledge a
// write. A lagging replica stays in the in-sync set if too few would remain. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns the members of a failover group that hold keys, reachable or not. In such a group,
// `list.witnesses` names all members, including those that only vote.
NodeIds members_with_data(const BusContext& bus, const CopyList& list);

size_t floor_of(const BusContext& bus, const CopyList& list);

// If the in-sync set `list` has fewer replicas than floor_of() requires, adds the previous in-sync
// nodes (`last`). If that is not enough, a failover group also adds all members that hold data.
void raise_to_floor(const BusContext& bus, const NodeIds& last, CopyList& list);

}  // namespace cobnut::cluster
