// Counts the nodes of each replica set, which is a master with its replicas. The rules for joining,
// balancing and leaving use these counts. Owner: the bus thread.
#pragma once

#include <vector>

#include "cluster/state/context.h"

namespace cobnut::cluster {

constexpr int64_t kVotersToKeep = 3;  // A cluster with fewer voters cannot replace a dead master.
// After a failover or a restart, a replica set gets this long to regain its nodes by itself.
constexpr int64_t kRefillMs = 5000;

struct ReplicaSet {
  Node* master;
  int64_t copies;  // Counts the master, and those of its replicas that neither fail nor leave.
};

// Returns how many nodes a replica set should have: a master, its backups and its other replicas.
int64_t wanted_copies(const BusContext& bus);

// Returns the replica sets whose master neither fails nor leaves, sorted by the masters' ids.
std::vector<ReplicaSet> staying_replica_sets(const BusContext& bus);
// Returns those of the staying replica sets whose master takes part in balancing.
std::vector<ReplicaSet> balancing_replica_sets(const BusContext& bus);

// Returns true if slots may go only to replica sets that have all their backups.
bool needs_backed_takers(const BusContext& bus);
// Returns true if the replica set has all its backups.
bool is_backed(const BusContext& bus, const ReplicaSet& set);

// Returns true if no node has arrived lately, and each has told its role or is failing. Nodes that
// decide at the same time then have the same facts.
bool knows_all_roles(const BusContext& bus);

}  // namespace cobnut::cluster
