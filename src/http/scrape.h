// The answer of /metrics.
#pragma once

#include "http/exchange.h"
#include "process/server.h"

namespace cobnut::http {

// It enters no shard. Any thread that may read server.options.
HttpAnswer answer_metrics(Server& server);

}  // namespace cobnut::http
