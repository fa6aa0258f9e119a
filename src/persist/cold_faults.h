// What a save or a compaction does about a cold value that cannot be read.
#pragma once

#include "base/result.h"
#include "keyspace/values/entry.h"
#include "server_state/server.h"
#include "tier/stub.h"

namespace cobnut {

// Evicts the key if its value is damaged, it still has that value, and its policy lets it go. The
// caller may then leave it out. Otherwise the error names the key, and says what to do.
// It invalidates each Found. REQUIRES: the shard of the key is held.
Status evict_unreadable(Server& server, int db, const Entry& stub, tier::Fault fault);

}  // namespace cobnut
