// `cobnut --try-failover`: starts a failover group of three on 127.0.0.1, and ends it at Ctrl-C.
#pragma once

#include "config/flags.h"

namespace cobnut::cli {

// Returns the exit status when all members have ended.
int try_failover(const ClusterTrial& asked);

}  // namespace cobnut::cli
