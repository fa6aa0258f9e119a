// The answer of /metrics.
#pragma once

#include "http/http_message.h"
#include "server_state/server.h"

namespace cobnut::http {

// It locks no shard. Any thread that may read server.options.
HttpResponse answer_metrics(Server& server);

}  // namespace cobnut::http
