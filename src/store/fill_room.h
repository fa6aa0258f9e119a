// Whether MAP.LOAD may keep one more row. A fill demotes values for it, but evicts no key.
//
// Owner: a loop that holds all shards.
#pragma once

#include "server_state/server.h"
#include "tier/state.h"

namespace cobnut::store {

// kSoon: the caller unlocks the shards, awaits room in the tier's writer, and asks again.
tier::Room make_room_for_row(Server& server, MapNumber map);

}  // namespace cobnut::store
