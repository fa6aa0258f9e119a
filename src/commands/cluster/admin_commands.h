// The subcommands of CLUSTER that change something. They check their syntax, and the bus checks
// all else. The reply comes when nodes.conf is saved. REQUIRES: cluster mode.
#pragma once

#include "command_api/command.h"
#include "server_state/cluster_view.h"

namespace cobnut {

// Gives the request to the bus, and replies with its answer. A failover group uses it too.
// REQUIRES: the command has kClusterAdmin. Outside of a transaction it holds no shard.
void submit_to_bus(Context& cx, Args args, AdminRequest request);

void cmd_cluster_addslots(Context& cx, Args args);
void cmd_cluster_addslotsrange(Context& cx, Args args);
void cmd_cluster_bumpepoch(Context& cx, Args args);
void cmd_cluster_delslots(Context& cx, Args args);
void cmd_cluster_delslotsrange(Context& cx, Args args);
void cmd_cluster_failover(Context& cx, Args args);
void cmd_cluster_flushslots(Context& cx, Args args);
void cmd_cluster_forget(Context& cx, Args args);
void cmd_cluster_meet(Context& cx, Args args);
void cmd_cluster_replicate(Context& cx, Args args);
void cmd_cluster_leave(Context& cx, Args args);
void cmd_cluster_reset(Context& cx, Args args);
void cmd_cluster_saveconfig(Context& cx, Args args);
void cmd_cluster_set_config_epoch(Context& cx, Args args);
void cmd_cluster_setslot(Context& cx, Args args);

}  // namespace cobnut
