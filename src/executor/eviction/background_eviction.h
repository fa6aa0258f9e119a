// What the loops do for maxmemory between commands (eviction/eviction.h).
#pragma once

#include <cstdint>

#include "server_state/server.h"
#include "shard/mailbox.h"

namespace cobnut {

// Whether the data are close to maxmemory. Eviction then frees as much as is written, and what the
// process has beyond the data counts: it is given back sooner. REQUIRES: the options can't change.
bool is_nearly_full(const Server& server);

// Evicts what commands had no time for, and what a lower maxmemory asks for. Then resumes the
// clients that wait for memory. True: more is due. REQUIRES: the loop holds no shard.
bool evict_in_background(Server& server, Mailbox& me, int64_t budget_us);
// Whether so much more than maxmemory is used that this should not wait for the loop's timer.
bool is_far_over_limit(const Server& server);

// The same for each map that is above its max-size.
bool evict_maps_in_background(Server& server, Mailbox& me, int64_t budget_us);

// Both kinds of eviction, for a shard that is never free. It gives first, as the written shard of a
// command does. REQUIRES: a loop holds it, as locks/shard_guard.h says.
void evict_from_held(Server& server, Shard& held, int64_t budget_us);

}  // namespace cobnut
