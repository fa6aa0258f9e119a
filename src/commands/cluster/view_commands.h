// The subcommands of CLUSTER that show what this node knows. REQUIRES: cluster mode.
#pragma once

#include <string>

#include "command_api/command.h"

namespace cobnut {

std::string cluster_info_text(const Server& server);  // any thread

void cmd_cluster_count_failure_reports(Context& cx, Args args);
void cmd_cluster_info(Context& cx, Args args);
void cmd_cluster_links(Context& cx, Args args);
void cmd_cluster_myid(Context& cx, Args args);
void cmd_cluster_myshardid(Context& cx, Args args);
void cmd_cluster_nodes(Context& cx, Args args);
void cmd_cluster_replicas(Context& cx, Args args);
void cmd_cluster_shards(Context& cx, Args args);
void cmd_cluster_slots(Context& cx, Args args);

}  // namespace cobnut
