// Counts nodes by their availability-zone, so that joining can put the copies of a replica set into
// different zones. Owner: the bus thread.
//
// All nodes must work out the same next step, and some may have no zone. So every count is 0 unless
// each node that balances has told a zone.
#pragma once

#include <map>

#include "cluster/state/replica_sets.h"

namespace cobnut::cluster {

// Returns true if every healthy node that balances has told its zone.
bool places_by_zone(const BusContext& bus);
// Returns true if this master has slots and replicas, all in its own zone, although the cluster has
// another zone.
bool is_confined_to_zone(const BusContext& bus);

class Zones {
 public:
  Zones(const BusContext& bus, const std::vector<ReplicaSet>& sets);

  // Counts the other nodes of `master`'s replica set that are in the zone of `node`.
  int64_t mates_in(const Node& master, const Node& node) const;
  // Counts the nodes in the zone of `node` whose replica sets lack copies.
  int64_t unplaced(const Node& node) const;
  // Counts the masters in the zone of `node` that have slots or replicas.
  int64_t masters(const Node& node) const;

 private:
  // Counts the nodes for each pair of a master and a zone.
  std::map<std::pair<const Node*, uint64_t>, int64_t> copies_;
  std::map<uint64_t, int64_t> unplaced_, masters_;
};

}  // namespace cobnut::cluster
