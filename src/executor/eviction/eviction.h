// Keeps the keys within maxmemory. A command that may need memory is admitted while less than the
// limit is used. Above it, keys are evicted before the command runs, but none of those that the
// request names. What a deletion or an expiry has freed and what only waits to be freed do not
// count as used.
//
// The victims are among the coldest keys of all shards (sweeper.h). They come from the written
// shard while it has such keys. Otherwise free shards are locked. One command spends about 500 us
// at most (maxmemory-eviction-tenacity); the loops' timers do the rest.
//
// Maps with a limit give their keys last, when no shard has another key that may go. Values of
// tiered maps go down before any key is evicted (demotion_round.h).
//
// A command is refused only if no key may go, or if its own arguments are larger than maxmemory. It
// is admitted although more than the limit is used if its time is up, or if other threads hold the
// shards with the keys that may go. But when the data have grown by 1 % of maxmemory above the
// limit, all further commands that may need memory wait, and their loops go on evicting (pauses.h).
// So the data never exceed the limit by more than that 1 % and what the commands write that have
// already begun: at most a batch of each loop, and one command of each client that waits for a
// shard. With several threads the slack of the shards adds 0.1 % (memory/budget.h). After CONFIG
// SET has lowered maxmemory, clients may write while eviction catches up: only what the data grow
// by counts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "command_api/request.h"
#include "executor/eviction/eviction_round.h"
#include "keyspace/eviction/eviction.h"
#include "server_state/server.h"

namespace cobnut {

int64_t eviction_budget_us(const Options& options);  // per command

// Whether maxmemory allows a command that may need memory. `keys`: nullptr if it holds no shard, as
// when MULTI queues it.
bool memory_admits(const Request& request, Keys* keys, Server& server);

// What the process may have beside its data and the buffers of connections: the program, and gaps.
constexpr size_t overhead_most(size_t maxmemory) {
  return std::max<size_t>(maxmemory / 20, 32 << 20);
}

}  // namespace cobnut
