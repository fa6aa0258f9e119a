// DEBUG LOG-VERIFY: checks that each key points to an AOF record of that key (log_location.h).
// If the key has not changed since, replaying that record must give its value. Each file must also
// hold as many full-value records as the shards have counted in memory.
#pragma once

#include "base/result.h"
#include "persist/aof/files/log_inventory.h"
#include "server_state/server.h"

namespace cobnut::aof {

// The error names the first difference. REQUIRES: all shards are held, and no file changes.
Status verify_locations(Server& server, const Inventory& files);

}  // namespace cobnut::aof
