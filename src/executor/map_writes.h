// With `ttl-on write`, every write command restarts the TTL of its keys. Effects sees the keys that
// have changed. This names the others, such as that of an SADD whose member is there already.
#pragma once

#include "command_api/command.h"

namespace cobnut {

// After the function of a command. REQUIRES: the shards of all its keys are held, and
// cx.keys.effects().
void note_map_writes(Context& cx, Args args);

}  // namespace cobnut
