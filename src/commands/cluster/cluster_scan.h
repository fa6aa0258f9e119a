// CLUSTERSCAN: a walk over the keys of a whole cluster, in the order of their slots. A call stays
// within one shard, so the states of its slots stand still (I22).
//
// A slot that migrates key by key is scanned on its source first, and then on its target. Keys move
// in the same direction, so none is missed.
#pragma once

#include "command_api/command.h"

namespace cobnut {

void cmd_clusterscan(Context& cx, Args args);
void clusterscan_shard(const Server& server, Args args, ShardSet& wanted);

}  // namespace cobnut
