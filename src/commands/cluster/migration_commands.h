// The subcommands of CLUSTER that move whole slots. They check their syntax, and the slot migrator
// checks all else. REQUIRES: cluster mode.
#pragma once

#include "command_api/command.h"

namespace cobnut {

void cmd_cluster_cancelslotmigrations(Context& cx, Args args);
void cmd_cluster_getslotmigrations(Context& cx, Args args);
void cmd_cluster_migrateslots(Context& cx, Args args);
void cmd_cluster_syncslots(Context& cx, Args args);

}  // namespace cobnut
