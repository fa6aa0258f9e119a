// The eviction that loops do between commands to enforce maxmemory (eviction/eviction.h).
#pragma once

#include <cstdint>

#include "server_state/server.h"
#include "shard/mailbox.h"

namespace cobnut {

// Returns true if the data are close to maxmemory. Eviction then frees as much as is written, so
// memory that the process holds beyond the data matters, and is released sooner.
// REQUIRES: the options cannot change during the call.
bool is_nearly_full(const Server& server);

// Evicts the keys that commands had no time to evict, or that a lowered maxmemory requires. Then
// resumes the clients that wait for memory. Returns true if more must be evicted.
// REQUIRES: the loop holds no shard.
bool evict_in_background(Server& server, Mailbox& me, int64_t budget_us);
// Returns true if memory use is so far above maxmemory that eviction should not wait for the loop's
// timer.
bool is_far_over_limit(const Server& server);

// Like evict_in_background(), for each map that is above its max-size.
bool evict_maps_in_background(Server& server, Mailbox& me, int64_t budget_us);

// Evicts for maxmemory and for the maps' max-size, on behalf of a shard that is always busy.
// Victims come from `held` first, as they do from the shard that a command writes to.
// REQUIRES: a loop holds the shard, as locks/shard_guard.h describes.
void evict_from_held(Server& server, Shard& held, int64_t budget_us);

}  // namespace cobnut
