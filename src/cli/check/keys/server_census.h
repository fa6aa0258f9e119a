// Takes the census of running servers, with TYPE and MEMORY USAGE. Neither counts as a use of a
// key.
#pragma once

#include <span>

#include "cli/check/keys/census.h"
#include "cli/check/keys/key_node.h"
#include "cli/check/report.h"
#include "config/flags.h"

namespace cobnut::cli::check {

// `section` gets what could not be seen, and whether the keys account for the servers' memory.
Status take_server_census(std::span<KeyNode> masters, const CheckFlags& flags, Census& census,
                          Section& section);

}  // namespace cobnut::cli::check
