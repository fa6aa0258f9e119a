// What a node does with a map that writes when it begins to be its master, after a start or a
// failover, or finds that another server may have written (rules O6 and O9). Requests for the map
// wait meanwhile.
#pragma once

#include "store/store_context.h"

namespace cobnut::store {

struct Takeover {
  // Only the first start after a graceful stop is sure to have all changes. Otherwise the keys
  // without an entry go, since the store may be newer.
  bool keeps_keys = false;
  // Why the entries may be older than their rows too; empty: they cannot be. Write-behind is then
  // set aside, and write-through is given up.
  Bytes stale_reason;
};

// False: it could not finish, since the role has changed or writes are paused. Call it again.
bool take_over(StoreContext& context, uint64_t role_epoch, const Takeover& how);
// Its last step, which a reset of a followed map shares: all keys without an unsent change go.
bool drop_all_rows(StoreContext& context, uint64_t role_epoch);
// A mirror keeps its keys instead, and compares them (F14).
void reset_mirror(StoreContext& context);
// Outdates the map's loads, fails its WATCHes, and empties near caches. It changes no key.
bool warn_clients_of_map(StoreContext& context);

}  // namespace cobnut::store
