// Builds the shards, the maps and the tier that the options ask for. The main thread, before there
// are loops.
#pragma once

#include <cstddef>

#include "base/result.h"
#include "config/options.h"

namespace cobnut {

struct Server;

Status prepare_shards(Server& server, const Options& options, size_t threads);

}  // namespace cobnut
