// Where a browser finds the console, by http-bind and http-console. Any thread, no state.
#pragma once

#include <cstdint>
#include <string>

#include "config/options.h"

namespace cobnut {

enum class IpScope : uint8_t { kInvalid, kLoopback, kOneAddress, kAllAddresses };  // ascending
IpScope scope_of_ip(const std::string& ip);

// The address of http-bind at which most browsers may open the console. "0.0.0.0" and "::" stand
// for all addresses of the machine. Empty: the options allow no console.
std::string console_ip(const Options& options);

std::string host_and_port(const std::string& host, int64_t port);  // IPv6 gets brackets
// `machine_ip` replaces an `ip` that stands for all addresses. Empty: the address or the port is
// invalid, so both may come from another node.
std::string console_url(const std::string& ip, int64_t port, const std::string& machine_ip);

}  // namespace cobnut
