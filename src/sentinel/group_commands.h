// The commands that tell a client about the failover group: SENTINEL, ROLE and INFO.
#pragma once

#include <span>

#include "sentinel/call.h"

namespace cobnut::sentinel {

std::span<const Command> sentinel_subcommands();
void cmd_role(Call& call);
void cmd_info(Call& call);

}  // namespace cobnut::sentinel
