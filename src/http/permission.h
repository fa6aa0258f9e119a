// Who may read what on the HTTP port. The probes are open to all. Any thread, no state.
#pragma once

#include <functional>
#include <optional>

#include "config/options.h"
#include "http/http_message.h"

namespace cobnut::http {

// What the server's users say. The console shows what INFO, SLOWLOG, CLIENT LIST and SCAN show.
struct ConsoleUsers {
  bool needs_login = false;  // `default` has a password, is off, or lacks one of these rights
  std::function<bool(const Credentials&)> admits;
};

// Each returns the refusal, or nothing if the request may go on.
std::optional<HttpResponse> refuse_metrics(const HttpRequest& request, const Options& options);
std::optional<HttpResponse> refuse_console(const HttpRequest& request, const Options& options,
                                           const ConsoleUsers& users);

}  // namespace cobnut::http
