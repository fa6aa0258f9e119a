// Judges whether a failover group would serve, with every acknowledged write, if any one member
// failed now. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns a sentence that says why the group cannot lose a member, or an empty text if it can.
// `is_ready` says whether this member is ready. REQUIRES: this member knows a master that may
// serve.
std::string risk_of_group(const BusContext& bus, bool is_ready);

}  // namespace cobnut::cluster
