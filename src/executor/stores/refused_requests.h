// Fails a whole EXEC or script if the server has refused one of its commands for a store's sake
// (O28 of src/store/README.md). Its write-throughs to SQL stores are then never sent.
#pragma once

#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

// Call it after the request has run. REQUIRES: its shards are still held.
void doom_refused_request(Server& server, Effects& effects);

}  // namespace cobnut
