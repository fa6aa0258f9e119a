// The only commands that the check sends, besides AUTH. None changes data or settings. Pure.
#pragma once

#include <vector>

#include "cli/link.h"

namespace cobnut::cli::check {

bool is_read_only(const Words& request);

// Returns those for a server with data, by their names in ACL rules: "info", "config|get".
std::vector<Bytes> commands_for_data_servers();

}  // namespace cobnut::cli::check
