// Gathers the figures about other servers: replication, the cluster and the failover group. Any
// thread.
#pragma once

#include "commands/server/server_stats.h"

namespace cobnut {

void gather_replication(const Server& server, ServerStats& stats);
void gather_cluster(const Server& server, ServerStats& stats);
// REQUIRES: gather_replication() has run, if it runs at all.
void gather_group(const Server& server, ServerStats& stats);

}  // namespace cobnut
