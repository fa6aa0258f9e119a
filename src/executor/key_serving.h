// Serves the clients that wait for keys: steps 5 to 7 of waits/key_waits.h. The thread that has
// changed a key runs their commands.
#pragma once

#include <span>

#include "executor/locks/shard_guard.h"
#include "server_state/server.h"

namespace cobnut {

// Serves the clients whose keys have changed. REQUIRES: the shards are held by this thread, and
// those that missing_shards() names for the command that has run. `effects`: of these shards,
// nullptr: nobody listens.
void serve_waiting(Server& server, std::span<Shard* const> held, Effects* effects);

// The options of a loop that runs no command now. Its guard serves blocked clients, and it runs the
// queues of the shards itself.
inline GuardOptions between_commands(Mailbox& loop) {
  return {.loop = &loop, .serve = serve_waiting};
}

// The next serve_waiting() also asks the clients with KeyTaker::is_polled, unless writes to their
// keys must wait now. REQUIRES: the shard is held until then.
void poll_waiting(Server& server, Shard& shard);

// Answers the clients that wait for keys which this node serves no more, with MOVED or CLUSTERDOWN.
// REQUIRES: the shard is held.
void redirect_waiting(Server& server, Shard& shard);

}  // namespace cobnut
