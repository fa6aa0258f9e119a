// Users compare a replica's offset with its master's, to learn whether it has all writes. But a
// master's offset follows its writes by a moment, because the replication thread counts it. So INFO
// and ROLE wait until the offset covers all earlier writes. Other clients are served meanwhile.
#pragma once

#include <functional>

#include "command_api/command.h"

namespace cobnut {

// Calls `write` when the offset is current, or after half a second. EXEC and scripts cannot wait,
// so for them it calls `write` at once.
void reply_with_current_offset(Context& cx, Args args, std::function<void(Reply&)> write);

}  // namespace cobnut
