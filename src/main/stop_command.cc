#include "main/stop_command.h"

#include <unistd.h>

#include <filesystem>

#include "base/quoting.h"

namespace cobnut {
namespace {

// The flags with which redis-cli reaches the plain port.
std::string address_flags(const Options& options) {
  std::string port = "-p " + std::to_string(options.port);
  const auto is_default = [](Bytes address) {
    return address == "127.0.0.1" || address == "*" || address == "0.0.0.0";
  };
  std::string host;
  for (const std::string& bound : options.bind) {
    const bool may_be_absent = bound.starts_with('-');
    const std::string address = bound.substr(may_be_absent ? 1 : 0);
    if (is_default(address)) return port;
    if (host.empty() || !may_be_absent) host = address;
  }
  return "-h " + (host == "::*" || host == "::" ? "::1" : host) + " " + port;
}

}  // namespace

std::string stop_command(const Options& options) {
  if (options.port != 0 && !options.bind.empty())
    return "redis-cli " + address_flags(options) + " shutdown";
  if (options.unixsocket.empty())
    return "kill " + std::to_string(getpid());  // TLS needs more flags
  const std::string path = std::filesystem::path(options.dir) / options.unixsocket;
  return "redis-cli -s " + in_quotes(path) + " shutdown";
}

}  // namespace cobnut
