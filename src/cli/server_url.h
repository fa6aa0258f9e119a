// The URL of --into or --check-redis: redis://[[user][:password]@]host[:port], or rediss:// for
// TLS. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "peer/login.h"

namespace cobnut::cli {

struct Address {
  std::string host;
  int64_t port = 0;

  auto operator<=>(const Address&) const = default;
  std::string text() const;
  // Parses "host:port". An IPv6 address may stand in brackets, or without them as in MOVED.
  static std::optional<Address> parse(Bytes text);
};

struct ServerUrl {
  Address address;
  bool has_tls = false;
  std::string user, password;

  Login login() const { return {user, password}; }
  // An error names the flag, and does not repeat the text.
  static Result<ServerUrl> parse(Bytes text, const std::string& flag);
};

}  // namespace cobnut::cli
