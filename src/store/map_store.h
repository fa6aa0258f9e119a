// The store of one map, with its program and its threads. README.md says how the parts fit.
#pragma once

#include "config/map_definition.h"
#include "server_state/server.h"
#include "store/tenure.h"

namespace cobnut::store {

// Fails if a thread cannot be started. An unavailable database is no error.
Result<StorePointer> open_store(Server& server, Tenure& tenure, const MapDefinition& map);

}  // namespace cobnut::store
