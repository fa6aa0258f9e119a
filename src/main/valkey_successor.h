// SHUTDOWN FAILOVER with a replica of Valkey 9. It does not know the request by which a master asks
// a Cobnut replica to take over (cluster/state/handover.h). It expects CLUSTER FAILOVER FORCE
// REPLICAID in its replication stream instead. Main thread, in cluster mode.
#pragma once

#include "replication/replicator.h"
#include "server_state/server.h"

namespace cobnut {

bool owns_slots(const Server& server);

// Returns when a replica has taken over, or none can. Writes wait from before the choice until
// Replicator::let_clients_write(), so the successor has them all.
void hand_over_to_valkey(Server& server, replication::Replicator& replicator);

}  // namespace cobnut
