// The JSON of the console's cluster view: all nodes and their sums, or without a cluster the master
// and the replicas of this server. Owner: the thread of the HTTP port.
#pragma once

#include "http/cluster/survey.h"
#include "http/json.h"
#include "metrics/metric_table.h"
#include "server_state/server.h"

namespace cobnut::http {

// It counts as a look at the survey. REQUIRES: the thread may read the options.
Json cluster_view_json(Server& server, const ServerStats& stats, ClusterSurvey& survey);

}  // namespace cobnut::http
