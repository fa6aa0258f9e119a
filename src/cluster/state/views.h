// Turns the tables into a ClusterView, and a saved view back into tables. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

ClusterView view_of(const BusContext& bus);
// Fills the tables from nodes.conf. Links, times and failure flags are not restored. REQUIRES: the
// tables are empty.
void restore(BusContext& bus, const ClusterView& saved);

}  // namespace cobnut::cluster
