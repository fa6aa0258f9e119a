// Takes the census of running servers, with TYPE and MEMORY USAGE. Neither counts as a use of a
// key.
#pragma once

#include <span>

#include "config/flags.h"
#include "main/check/keys/census.h"
#include "main/check/keys/key_node.h"
#include "main/check/report.h"

namespace cobnut::check {

// `section` gets what could not be seen, and whether the keys account for the servers' memory.
Status take_server_census(std::span<KeyNode> masters, const CheckFlags& flags, Census& census,
                          Section& section);

}  // namespace cobnut::check
