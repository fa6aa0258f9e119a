// Puts what a client's command has changed into the outbox (rule O1 of src/store/README.md).
#pragma once

#include "command_api/command.h"

namespace cobnut {

// Call it after the command's function, and before Effects::end_command(). For a write-through
// change, it adds to the Effects a ticket that the reply waits for.
// REQUIRES: cx.keys.effects() is not nullptr.
void note_store_changes(Context& cx, Args args);

}  // namespace cobnut
