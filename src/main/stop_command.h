// The shell command that the banner gives for stopping this server. It names the server's address,
// since another server may listen at redis-cli's default one.
#pragma once

#include <string>

#include "config/options.h"

namespace cobnut {

std::string stop_command(const Options& options);

}  // namespace cobnut
