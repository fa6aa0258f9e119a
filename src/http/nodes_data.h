// The JSON of the console's panel of nodes: the cluster, and the copies of this server. Any thread,
// no state.
#pragma once

#include "config/options.h"
#include "http/json.h"
#include "metrics/metric_table.h"
#include "server_state/backup_state.h"
#include "server_state/cluster_view.h"

namespace cobnut::http {

Json nodes_json(const ServerStats& stats, const ClusterView* cluster);  // nullptr: no cluster
Json backups_json(const ServerStats& stats, const BackupStats& backups, const Options& options);

}  // namespace cobnut::http
