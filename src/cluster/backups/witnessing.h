// Implements this node's role as a witness: a tie-breaker in the elections of a replica set. A
// witness saves the version of the newest in-sync set, and refuses candidates with an older one. So
// a replica that its master has dropped cannot be elected. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Stores the version of the in-sync set that `master` reports, and replies. It refuses a master
// that was elected before the epoch that this node last accepted.
void take_told_roster(BusContext& bus, const NodeId& master, const BackupMessage& message);
// Answers a candidate that asks for support. It refuses an old epoch or an outdated in-sync set.
void take_witness_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

// Returns true if this node must not vote for `candidate`. With synchronous replicas, a candidate
// gets the vote only if take_witness_request() has accepted it for `epoch`. A Redis replica, for
// example, never sends that request.
bool bypasses_witness(const BusContext& bus, const Node& candidate, uint64_t epoch);

}  // namespace cobnut::cluster
