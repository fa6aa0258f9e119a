// Counts the nodes of each replica set, for the rules by which nodes join, balance and leave. The
// bus thread.
#pragma once

#include <vector>

#include "cluster/state/context.h"

namespace cobnut::cluster {

constexpr int64_t kVotersToKeep = 3;  // fewer cannot replace a dead master
// After a failover or a restart, a replica set gets this long to become whole by itself.
constexpr int64_t kRefillMs = 5000;

struct ReplicaSet {
  Node* master;
  int64_t copies;  // the master, and its replicas that neither fail nor leave
};

int64_t wanted_copies(const BusContext& bus);

// The replica sets whose master neither fails nor leaves, in the order of the masters' ids.
std::vector<ReplicaSet> staying_replica_sets(const BusContext& bus);
// The staying replica sets whose master takes part in balancing.
std::vector<ReplicaSet> balancing_replica_sets(const BusContext& bus);

// Whether only replica sets with all their backups get slots.
bool needs_backed_takers(const BusContext& bus);
bool is_backed(const BusContext& bus, const ReplicaSet& set);

// No node has come lately, and each has told its role or is failing. Then nodes that decide at the
// same time have the same facts.
bool knows_all_roles(const BusContext& bus);

}  // namespace cobnut::cluster
