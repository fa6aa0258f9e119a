// Puts together the store of one map from its loader, writer, follower and child program.
// src/store/README.md says how these parts fit.
#pragma once

#include "config/options.h"
#include "server_state/server.h"

namespace cobnut::store {

// Tells the server's Stores how to make stores and writers. REQUIRES: no map is active yet, and the
// option `dir` names the current directory.
void install_stores(Server& server, const Options& options);

}  // namespace cobnut::store
