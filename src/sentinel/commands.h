// The table of all commands of sentinel-port, and the commands that concern only the connection.
#pragma once

#include <cstddef>

#include "sentinel/call.h"

namespace cobnut::sentinel {

// Channels and patterns of one client together. A real Sentinel has about 50 channels.
constexpr size_t kSubscriptionsMax = 64;
// The longest channel, pattern or name of a client, in bytes.
constexpr size_t kNameBytesMax = 256;

// Finds the command, checks whether it may run, and runs it. REQUIRES: call.args is not empty.
void run_command(Call& call);

}  // namespace cobnut::sentinel
