// Repeats an EVAL or EVALSHA that a master has sent, or that its AOF holds. Redis did that until
// 4.0, and up to 6.2 with lua-replicate-commands no.
//
// Those versions let a script write only while its course followed from the data. For that they
// seeded math.random with 0, and sorted the replies of commands like SMEMBERS. So does this.
//
// Owner: the thread that holds all shards.
#pragma once

#include "command_api/command.h"

namespace cobnut {

// Replies OK, or the error of the script. REQUIRES: cx.client.replays.
void replay_script(Context& cx, Args args);

}  // namespace cobnut
