// Acts for this node as a witness. A witness needs none of a replica set's data. It keeps on disk
// which roster is the newest, and which epoch it has promised. So a master can go on without copies
// that are silent, and those cannot be elected afterwards. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Stores the version of a master's roster if it may, and replies.
void take_told_roster(BusContext& bus, const NodeId& master, const BackupMessage& message);
// Promises a candidate its epoch if it may, and replies.
void take_witness_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

// Returns true if the candidate's replica set has backups, and this witness has not promised
// `epoch` to this candidate. The candidate may be a Redis replica, or one that has never heard from
// its master on the bus. Or the witness may have promised that epoch to another replica.
bool bypasses_witness(const BusContext& bus, const Node& candidate, uint64_t epoch);

}  // namespace cobnut::cluster
