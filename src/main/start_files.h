// The files that a start may load: dump.rdb, the log, and the AOF of Redis.
#pragma once

#include "config/options.h"

namespace cobnut {

// Whether clients should get -LOADING. For a short load, or none, they wait instead.
bool is_load_long(const Options& options);

}  // namespace cobnut
