// `cobnut --try-cluster`: starts the nodes of a cluster on 127.0.0.1, joins them, and ends them at
// Ctrl-C.
#pragma once

#include "config/flags.h"

namespace cobnut::cli {

// Returns the exit status when all nodes have ended.
int try_cluster(const ClusterTrial& asked);

}  // namespace cobnut::cli
