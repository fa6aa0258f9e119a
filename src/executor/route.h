// Which shards a request needs.
#pragma once

#include "command/request.h"
#include "process/server.h"

namespace cobnut {

// Adds them to `wanted`. REQUIRES: the request is routable, and has its keys.
void mark_shards(const Server& server, const Request& request, ShardSet& wanted);

}  // namespace cobnut
