#include "http/permission.h"

#include <arpa/inet.h>

#include <algorithm>

#include "base/text.h"

namespace cobnut::http {
namespace {

bool is_ip_address(int family, Bytes text) {
  in6_addr address{};
  return inet_pton(family, std::string(text).c_str(), &address) == 1;
}

// A web page can let its own name point to this server, and then read from it. Its requests still
// carry that name. Browsers always send the header.
bool is_known_host(Bytes header, const Options& options) {
  if (header.empty()) return true;
  if (header.starts_with('[')) {
    const size_t end = header.find(']');
    return end != Bytes::npos && is_ip_address(AF_INET6, header.substr(1, end - 1));
  }
  const Bytes name = header.substr(0, header.find(':'));
  const auto is_it = [&](Bytes known) { return equal_ignore_case(name, known); };
  return is_ip_address(AF_INET, name) || is_it("localhost") ||
         std::ranges::any_of(options.http_hosts, is_it);
}

HttpResponse forbidden(const char* reason) { return {HttpStatus::kForbidden, reason}; }
HttpResponse unknown_host() {
  return forbidden("The server does not know this name. Use its address, or set http-hosts.\n");
}

}  // namespace

// From another machine any name will do: Prometheus knows its targets by names of its own.
std::optional<HttpResponse> refuse_metrics(const HttpRequest& request, const Options& options) {
  if (request.is_local && !is_known_host(request.host, options)) return unknown_host();
  return std::nullopt;
}

std::optional<HttpResponse> refuse_console(const HttpRequest& request, const Options& options,
                                           const ConsoleUsers& users) {
  if (!allows(options.http_console, request.is_local)) {
    return forbidden(options.http_console == AllowFrom::kNo
                         ? "The console is off: see the option http-console.\n"
                         : "The console is only for the server's machine: see the option "
                           "http-console.\n");
  }
  if (!is_known_host(request.host, options)) return unknown_host();
  if (!users.needs_login && !request.is_local && options.protected_mode)
    return forbidden("Protected mode keeps other machines out until the server has a password.\n");
  // A login counts even if none is needed, since the user decides which keys are shown.
  const bool has_logged_in = request.credentials && users.admits(*request.credentials);
  if (has_logged_in || !users.needs_login) return std::nullopt;
  return HttpResponse{HttpStatus::kUnauthorized, "The console needs a user and a password.\n"};
}

}  // namespace cobnut::http
