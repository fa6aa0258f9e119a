// DEBUG LOG-VERIFY: checks what the compactor relies on (keyspace/values/log_location.h). Each file
// has as many whole records as were counted for it. The location of each key is a record of that
// key. If the value has not changed since, that record alone gives the value in an empty server.
#pragma once

#include "base/result.h"
#include "persist/aof/files/log_inventory.h"
#include "server_state/server.h"

namespace cobnut::aof {

// The error names the first difference. REQUIRES: all shards are held, and the files stand still.
Status verify_locations(Server& server, const Inventory& files);

}  // namespace cobnut::aof
