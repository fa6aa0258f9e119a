// Rule O6: what a node does with the keys of a store that writes when it begins to be their master,
// after a start or a failover. Requests for the map wait meanwhile.
//
//   - It drops the keys of write-through entries. The store may or may not have their value.
//   - It drops all keys without an entry, since the store may be newer. Only the first start after
//     a graceful stop is sure to have all changes, and keeps them.
#pragma once

#include "store/store_context.h"

namespace cobnut::store {

// False: it could not finish, since the role has changed or writes are paused. Call it again.
bool take_over(StoreContext& context, uint64_t role);

}  // namespace cobnut::store
