// The section `keysizes` of INFO: for each database and type, how many keys have which size. Writes
// keep no histograms, since each SET would pay for them. So a request walks over all keys. It holds
// one shard at a time for a short slice, and other clients run in between.
#pragma once

#include <string>

#include "command_api/command.h"

namespace cobnut {

// Replies `info` with the section appended. EXEC and scripts cannot wait, so they get only `info`.
void reply_with_keysizes(Context& cx, Args args, std::string info);

}  // namespace cobnut
