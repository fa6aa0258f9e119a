#include "config/console_address.h"

#include <arpa/inet.h>

#include <utility>

#include "base/format.h"

namespace cobnut {

IpScope scope_of_ip(const std::string& ip) {
  using enum IpScope;
  if (ip.find('\0') != std::string::npos) return kInvalid;  // inet_pton would stop there
  if (in_addr v4{}; inet_pton(AF_INET, ip.c_str(), &v4) == 1) {
    if (v4.s_addr == INADDR_ANY) return kAllAddresses;
    return ip.starts_with("127.") ? kLoopback : kOneAddress;
  }
  in6_addr v6{};
  if (inet_pton(AF_INET6, ip.c_str(), &v6) != 1) return kInvalid;
  if (IN6_IS_ADDR_UNSPECIFIED(&v6)) return kAllAddresses;
  return IN6_IS_ADDR_LOOPBACK(&v6) ? kLoopback : kOneAddress;
}

std::string console_ip(const Options& options) {
  std::string best;
  for (const std::string& bound : options.http_bind) {
    std::string ip = bound.substr(bound.starts_with('-') ? 1 : 0);
    if (ip == "*") ip = "0.0.0.0";
    if (ip == "::*") ip = "::";
    if (options.http_console == AllowFrom::kLocal && scope_of_ip(ip) == IpScope::kAllAddresses)
      ip = ip == "0.0.0.0" ? "127.0.0.1" : "::1";
    const IpScope scope = scope_of_ip(ip);
    if (allows(options.http_console, scope == IpScope::kLoopback) && scope > scope_of_ip(best))
      best = std::move(ip);
  }
  return best;
}

std::string host_and_port(const std::string& host, int64_t port) {
  const bool is_ip6 = host.find(':') != std::string::npos;
  return formatted("{}:{}", is_ip6 ? "[" + host + "]" : host, port);
}

std::string console_url(const std::string& ip, int64_t port, const std::string& machine_ip) {
  const std::string& host = scope_of_ip(ip) == IpScope::kAllAddresses ? machine_ip : ip;
  if (scope_of_ip(host) == IpScope::kInvalid || port <= 0 || port > UINT16_MAX) return {};
  return "http://" + host_and_port(host, port) + "/";
}

}  // namespace cobnut
