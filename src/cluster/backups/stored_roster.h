// Data from another group or cluster bring its roster along, whose epochs mean nothing here.
// Owner: the bus thread.
#pragma once

#include <memory>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns the newest roster in the data, or nullptr if there is none of this replica set.
inline std::shared_ptr<const Roster> own_roster_in_data(const BusContext& bus) {
  const std::shared_ptr<const Roster>& roster = bus.replication.copy.roster;
  const bool is_own = roster != nullptr && roster->replica_set == bus.myself().head().replica_set;
  return is_own ? roster : nullptr;
}

}  // namespace cobnut::cluster
