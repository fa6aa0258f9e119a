// Keeps each map within its max-size. Before a command writes to a full map, that map evicts its
// own keys, but none that the request names. If it may evict none, the command is refused. Other
// maps notice nothing, and commands that add nothing to the map always run.
//
// A map exceeds its limit by what admitted commands write. That may be much after the first write
// of a transaction or script, since no key is evicted between two of its commands. A command is
// also admitted if other threads hold the shards with the map's keys, or up to 0.5 % above the
// limit those with its coldest keys. The loops catch up.
//
// A replica enforces nothing, since it keeps what its master has.
#pragma once

#include <string>

#include "executor/admission/admission_request.h"

namespace cobnut {

// The error for a write that finds a map full; empty: it may run. REQUIRES: attempt.keys.
std::string map_refusal(const AdmissionRequest& attempt);

// Counts a refusal by this map, and returns its error. REQUIRES: a shard is held.
std::string refuse_by_map(Server& server, MapNumber map);

// Before a script starts, or an EXEC with scripts: makes room for their KEYS, and in every map that
// is above its limit.
void make_room_for_scripts(const Request& request, Keys& keys, Server& server);

}  // namespace cobnut
