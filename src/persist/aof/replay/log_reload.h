// DEBUG LOADAOF: a server that runs takes its keys from the AOF.
#pragma once

#include <string>

#include "base/result.h"
#include "persist/aof/reader/log_reader.h"
#include "server_state/server.h"

namespace cobnut::aof {

// Drops all keys and side data, and applies the log in `directory`, whose files it does not change.
// It reads all of them before it drops anything, so a damaged log costs no key. REQUIRES: the
// caller holds all shards, nobody records what changes, and no file of the log changes meanwhile.
Status reload_log(Server& server, const std::string& directory, const ReadOptions& how);

}  // namespace cobnut::aof
