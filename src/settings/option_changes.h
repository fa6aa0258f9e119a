// Implements CONFIG SET and its aliases.
#pragma once

#include <span>

#include "command_api/command.h"
#include "config/config_command.h"

namespace cobnut {

struct Server;

// Whether the caller of set_options() must hold all shard locks for these options.
bool needs_shards_to_set(const Server& server, std::span<const ConfigPair> pairs);

// Sets all of these options or none, and replies. REQUIRES: the command runs on its client's loop.
void set_options(Context& cx, Args args, std::span<const ConfigPair> pairs);

}  // namespace cobnut
