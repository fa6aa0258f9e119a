// Counts nodes by their availability-zone, so that joining can put the copies of a group into
// different zones. The bus thread.
//
// All nodes must work out the same next step, and those of older versions know no zones. So every
// count is 0 unless each node that balances has told a zone.
#pragma once

#include <map>

#include "cluster/state/groups.h"

namespace cobnut::cluster {

bool places_by_zone(const BusContext& bus);
// This master has slots and replicas, all in its own zone, and the cluster has another zone.
bool is_confined_to_zone(const BusContext& bus);

class Zones {
 public:
  Zones(const BusContext& bus, const std::vector<GroupCount>& groups);

  // Each counts in the zone of `node`.
  int64_t mates_in(const Node& master, const Node& node) const;  // that group's other nodes
  int64_t unplaced(const Node& node) const;  // the nodes of groups that lack copies
  int64_t masters(const Node& node) const;   // those that have slots or replicas

 private:
  std::map<std::pair<const Node*, uint64_t>, int64_t> copies_;  // by master and zone
  std::map<uint64_t, int64_t> unplaced_, masters_;
};

}  // namespace cobnut::cluster
