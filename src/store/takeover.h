// Keeps a new master from serving or writing values that are older than the store's rows (O6, O9).
// A takeover drops the cached keys, and dead-letters the pending writes, that may be outdated. It
// runs after a start or a failover, or if another server may have written to the store. Requests
// for the map wait meanwhile.
#pragma once

#include "store/attempts/map_attempts.h"
#include "store/store_context.h"

namespace cobnut::store {

struct Takeover {
  // Whether cached keys without a pending write stay in memory. That is safe only if this node has
  // missed no write, as after a clean shutdown and restart.
  bool keeps_keys = false;
  // Empty if the pending writes are safe to send. Otherwise it says why the store may have newer
  // rows. Each write-behind is then dead-lettered, and each write-through is given up.
  Bytes stale_reason;
  // `stale_reason` applies to a key only if the sequence number of the key's oldest pending write
  // is at most this value.
  uint64_t stale_until = UINT64_MAX;
};

// Drops cached keys and dead-letters pending writes, as `how` specifies. Returns false if the
// node's role has changed or writes are paused. The caller must then call take_over() again.
bool take_over(StoreContext& context, uint64_t role_epoch, const Takeover& how,
               MapAttempts& attempts);
// Removes all keys of the map that have no unsent change. take_over() ends with this. It also runs
// when any row may have changed in the database. Returns false if it could not finish.
bool drop_all_rows(StoreContext& context, uint64_t role_epoch);
// Reacts to a possible change of any row: marks the map's running loads as outdated, fails its
// WATCHes, and empties client-side caches. Returns false if the map's store is stopped or replaced.
bool warn_clients_of_map(StoreContext& context);

}  // namespace cobnut::store
