// The store of one map, with its program and its threads. README.md says how the parts fit.
#pragma once

#include "config/options.h"
#include "server_state/server.h"

namespace cobnut::store {

// Tells the server's Stores how to make stores and writers. REQUIRES: no map is in force yet, and
// `dir` is the current directory.
void install_stores(Server& server, const Options& options);

}  // namespace cobnut::store
