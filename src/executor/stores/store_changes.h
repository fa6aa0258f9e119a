// Puts what a client's command has changed into the outbox (rule O1 of src/store/README.md).
#pragma once

#include <vector>

#include "command_api/command.h"
#include "shard/row_change.h"

namespace cobnut {

// A value that a command may build on (O19).
struct OldValue {
  Bytes key;
  RowChange::Basis basis;
  bool requires_absence;  // as with NX
};
using OldValues = std::vector<OldValue>;

// Call it just before the command's function.
OldValues old_values_of(Context& cx, Args args);

// Call it after the command's function, and before Effects::end_command(). For a write-through
// change, it adds to the Effects a ticket that the reply waits for.
// REQUIRES: cx.keys.effects() is not nullptr.
void note_store_changes(Context& cx, Args args, OldValues old);

}  // namespace cobnut
