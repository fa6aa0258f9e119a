// Connects to another server, by plain system calls and without a loop.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "base/result.h"

namespace cobnut {

class TlsContext;

struct ConnectOptions {
  std::string host;  // a name or an address
  int64_t port = 0;
  std::string from;  // the local address to use; empty: the system's choice
  int64_t timeout_ms = 0;
  std::shared_ptr<const TlsContext> tls;  // The caller starts TLS with it. nullptr: no TLS
};

// Looks the name up, which may take long whatever the timeout says, and connects to one of its
// addresses. Returns a socket that does not block.
Result<int> connect_tcp(const ConnectOptions& to);
// The same with these addresses in place of the host. Each one is tried when the one before has
// failed, or has not answered for a moment. The first connection wins.
Result<int> connect_to_any(std::span<const std::string> addresses, const ConnectOptions& to);
// Returns at once, with a socket that becomes writable when it is connected or has failed. The
// host must be an address, and the timeout is left to the caller.
Result<int> begin_connecting(const ConnectOptions& to);
bool is_address(const std::string& host);  // false: it is a name
// The addresses of a name, as text. This may take long.
Result<std::vector<std::string>> addresses_of(const std::string& host);

// Finds out whether a port listens. The kernel there answers the first packet, and gets a reset in
// place of the last one. So its process sees no connection, if the Knock ends within 200 ms of that
// answer.
class Knock {
 public:
  explicit Knock(const ConnectOptions& to);  // REQUIRES: the host is an address
  bool is_answered() const;                  // It does not wait.

 private:
  Descriptor socket_;
};

}  // namespace cobnut
