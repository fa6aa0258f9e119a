// Keeps the keys within maxmemory. A command that may need memory is admitted while usage is below
// the limit. Above it, keys are evicted before the command runs, except the keys that the request
// names. Memory of deleted or expired keys does not count as used, even if it is not freed yet.
//
// The victims are among the coldest keys of all shards (sweeper.h). They come from the shard being
// written while it has such keys. Otherwise other shards are locked, if they are free. One command
// spends at most about 500 us on eviction (maxmemory-eviction-tenacity), and the loops' timers do
// the rest.
//
// Keys of maps with a limit are evicted last, when no shard has another evictable key. Values of
// tiered maps are demoted before any key is evicted (demotion_round.h). What a map holds
// above its limit comes on top of maxmemory: see overdraft_of_maps().
//
// A command is refused only if no key can be evicted, or if its own arguments are larger than
// maxmemory. It is admitted above the limit if its time for eviction is up, or if other threads
// hold the shards with the evictable keys. But once the data have grown 1 % of maxmemory above the
// limit, all further commands that may need memory wait while their loops evict (pauses.h).
//
// So the data exceed the limit by at most that 1 %, plus the writes of commands that have already
// begun. Those are at most one batch of each loop, and one command of each client that waits for a
// shard. With several threads, the slack of the shards adds 0.1 % (memory/budget.h). After CONFIG
// SET has lowered maxmemory, only growth counts, so clients may write while eviction catches up.
#pragma once

#include <cstdint>

#include "command_api/request.h"
#include "executor/eviction/eviction_round.h"
#include "keyspace/eviction/eviction.h"
#include "server_state/server.h"

namespace cobnut {

int64_t eviction_budget_us(const Options& options);  // returns how long one command may evict

// Returns true if maxmemory allows a command that may need memory. `keys` is nullptr if the command
// holds no shard, as when it is queued after MULTI.
bool memory_admits(const Request& request, Keys* keys, Server& server);

}  // namespace cobnut
