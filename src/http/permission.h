// Who may read what on the HTTP port. The probes are open to all. Any thread, no state.
#pragma once

#include <optional>

#include "config/options.h"
#include "http/exchange.h"

namespace cobnut::http {

// Each returns the refusal, or nothing if the request may go on.
std::optional<HttpAnswer> refuse_metrics(const HttpRequest& request, const Options& options);
std::optional<HttpAnswer> refuse_console(const HttpRequest& request, const Options& options);

}  // namespace cobnut::http
