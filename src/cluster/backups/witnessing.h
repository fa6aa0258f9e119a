// This node as a witness. It has none of a replica set's data, but it keeps on disk which roster is
// the newest and which epoch it has promised. So a master can go on without copies that are silent,
// and these cannot be elected afterwards. The bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

void take_told_roster(BusContext& bus, const NodeId& master, const BackupMessage& message);
void take_witness_request(BusContext& bus, const NodeId& candidate, const BackupMessage& message);

// Whether the replica set of this replica has backups, and this witness has not promised `epoch` to
// it. It may be a Redis replica, or one that has never heard from its master on the bus. The
// witness may have promised the same epoch to another replica of the replica set.
bool bypasses_witness(const BusContext& bus, const Node& candidate, uint64_t epoch);

}  // namespace cobnut::cluster
