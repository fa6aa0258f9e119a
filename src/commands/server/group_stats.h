// Turns a member's view of its failover group into the figures that operators see. Any thread.
#pragma once

#include "metrics/failover_stats.h"
#include "server_state/backup_state.h"
#include "server_state/cluster_state.h"
#include "server_state/failover_group.h"

namespace cobnut {

FailoverStats group_stats_of(const GroupView& view, const BackupStats& backups,
                             NodeReadiness readiness);

}  // namespace cobnut
