// The subcommands of DEBUG with which tests disturb the cluster bus.
#pragma once

#include "command_api/command.h"

namespace cobnut {

void debug_clusterlink(Context& cx, Args args);
void debug_drop_cluster_packets(Context& cx, Args args);
void debug_close_cluster_link_on_drop(Context& cx, Args args);
void debug_disable_cluster_random_ping(Context& cx, Args args);

}  // namespace cobnut
