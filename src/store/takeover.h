// Prepares a map that writes when this node becomes its master, after a start or a failover. A node
// also does that when it finds that another server may have written to the store. The takeover
// removes keys and sets aside outbox entries that may be older than their rows (O6, O9). Requests
// for the map wait meanwhile.
#pragma once

#include "store/attempts/map_attempts.h"
#include "store/store_context.h"

namespace cobnut::store {

struct Takeover {
  // Whether the keys without an outbox entry stay in memory. They may stay only if this node is
  // sure to have all changes, as at the first start after a graceful stop.
  bool keeps_keys = false;
  // Why the outbox entries may be older than their rows too, or empty if they cannot be. With a
  // reason, each write-behind is set aside, and each write-through is given up.
  Bytes stale_reason;
  uint64_t stale_until = UINT64_MAX;  // The reason holds for entries with a step up to this order.
};

// Returns false if it could not finish, because the role has changed or writes are paused. The
// caller then calls it again.
bool take_over(StoreContext& context, uint64_t role_epoch, const Takeover& how,
               MapAttempts& attempts);
// Removes all keys of the map that have no unsent change. A takeover ends with this, and the reset
// of a followed map uses it too. Returns false if it could not finish.
bool drop_all_rows(StoreContext& context, uint64_t role_epoch);
// Makes a mirror compare all its keys with their rows, instead of dropping them (F14).
void reset_mirror(StoreContext& context);
// Outdates the map's loads, fails its WATCHes, and empties the clients' near caches. It changes no
// key. Returns false if the store is stopping or no longer in force.
bool warn_clients_of_map(StoreContext& context);

}  // namespace cobnut::store
