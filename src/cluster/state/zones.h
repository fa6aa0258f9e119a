// Counts nodes by their availability-zone, so that joining can put the copies of a replica set into
// different zones. The bus thread.
//
// All nodes must work out the same next step, and those of older versions know no zones. So every
// count is 0 unless each node that balances has told a zone.
#pragma once

#include <map>

#include "cluster/state/replica_sets.h"

namespace cobnut::cluster {

bool places_by_zone(const BusContext& bus);
// This master has slots and replicas, all in its own zone, and the cluster has another zone.
bool is_confined_to_zone(const BusContext& bus);

class Zones {
 public:
  Zones(const BusContext& bus, const std::vector<ReplicaSet>& sets);

  // Each counts in the zone of `node`.
  int64_t mates_in(const Node& master, const Node& node) const;  // that replica set's other nodes
  int64_t unplaced(const Node& node) const;  // the nodes of replica sets that lack copies
  int64_t masters(const Node& node) const;   // those that have slots or replicas

 private:
  std::map<std::pair<const Node*, uint64_t>, int64_t> copies_;  // by master and zone
  std::map<uint64_t, int64_t> unplaced_, masters_;
};

}  // namespace cobnut::cluster
