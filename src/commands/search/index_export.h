// Turns the definitions of indexes back into commands. `cobnut --restore --into` sends these to its
// target.
#pragma once

#include "command_api/arguments.h"

namespace cobnut {

// DEBUG INDEX-COMMANDS. Each index gets an array of commands, of which the first is FT.CREATE.
void debug_index_commands(Context& cx, Args args);

}  // namespace cobnut
