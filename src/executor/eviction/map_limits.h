// Keeps each map within its max-size. Before a command writes to a full map, that map evicts its
// own keys, except those that the request names. If it can evict none, the command is refused.
// Other maps are not affected, and commands that add nothing to the map always run.
//
// A map can exceed its limit by what admitted commands write. After the first write of a
// transaction or script that can be a lot, because no key is evicted between its commands. A
// command is also admitted if other threads hold the shards with the map's keys. Up to 0.5 % above
// the limit, it is enough that they hold the shards with its coldest keys. The loops evict the
// excess later. A map that cannot evict stops the scripts that keep it growing (script_growth.h).
//
// A replica enforces nothing, since it keeps what its master has.
#pragma once

#include <optional>
#include <string>

#include "executor/admission/admission_request.h"

namespace cobnut {

// Returns the error for a write to a full map, or an empty string if the write may run.
// REQUIRES: attempt.keys is set.
std::string map_refusal(const AdmissionRequest& attempt);

// Returns the limited maps to which the request may add something.
MapSet growing_maps(const AdmissionRequest& attempt);

// Returns nothing if the shard of the key is not held.
std::optional<Found> peek_if_held(Keys& keys, int db, const Key& key);

// Counts a refusal by this map, and returns its error. REQUIRES: a shard is held.
std::string refuse_by_map(Server& server, MapNumber map);

// Evicts before a script, or an EXEC with scripts, starts. It makes room for the scripts' KEYS, and
// in every map that is above its limit.
void make_room_for_scripts(const Request& request, Keys& keys, Server& server);

}  // namespace cobnut
