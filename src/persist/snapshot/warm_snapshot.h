// The snapshot of warm-restart. A graceful stop without the AOF leaves it in `dir`. One start loads
// it, and removes it before it serves, so no crash brings its values back.
#pragma once

#include <string>

#include "base/result.h"
#include "server_state/server.h"

namespace cobnut {

std::string warm_snapshot_path(const Options& options);

// Returns false if it writes none. A failure is only logged. REQUIRES: all shards are held.
bool leave_warm_snapshot(Server& server);
// Whether the start is to load it: it is young enough, and dump.rdb is not newer.
bool has_fresh_warm_snapshot(const Options& options);
// Call it after the load. Returns true if some map has another store than at the stop. The keys of
// the old store are then gone. REQUIRES: all shards are held.
bool drop_outdated_warm_keys(Server& server);
Status remove_warm_snapshot(const Options& options);  // It succeeds if there is none.

}  // namespace cobnut
