// The subcommands of CLUSTER that concern the keys and counters of slots.
#pragma once

#include "command_api/command.h"

namespace cobnut {

std::optional<uint32_t> parse_slot(Bytes arg);

void cmd_cluster_keyslot(Context& cx, Args args);
void cmd_cluster_countkeysinslot(Context& cx, Args args);
void cmd_cluster_getkeysinslot(Context& cx, Args args);
void cmd_cluster_flushslot(Context& cx, Args args);
void cmd_cluster_slot_stats(Context& cx, Args args);

// CommandSpec::shards for a subcommand whose first argument is a slot.
void shard_of_slot(const Server& server, Args args, ShardSet& wanted);

}  // namespace cobnut
