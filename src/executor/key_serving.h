// Serves the clients that are blocked on keys (steps 5 to 7 of waits/key_waits.h). The thread that
// has changed a key runs the commands of the clients that wait for it.
#pragma once

#include <span>

#include "executor/locks/shard_guard.h"
#include "server_state/server.h"

namespace cobnut {

// Serves the blocked clients whose keys have changed. `effects` records the changes of the `held`
// shards, and is nullptr if changes are not being recorded.
// REQUIRES: this thread holds `held`, and the shards that missing_shards() returns for the command
// that has run.
void serve_waiting(Server& server, std::span<Shard* const> held, Effects* effects);

// Returns the ShardGuard options for a loop that is not running a command. With them, the guard
// serves blocked clients, and the loop runs the shards' queued commands itself.
inline GuardOptions between_commands(Mailbox& loop) {
  return {.loop = &loop, .serve = serve_waiting};
}

// Makes the next serve_waiting() also check the blocked clients that have KeyTaker::is_polled,
// unless writes to their keys are paused. REQUIRES: the shard stays locked until that call.
void poll_waiting(Server& server, Shard& shard);

// Replies MOVED or CLUSTERDOWN to the clients blocked on keys that this node no longer serves.
// REQUIRES: the shard is held.
void redirect_waiting(Server& server, Shard& shard);

}  // namespace cobnut
