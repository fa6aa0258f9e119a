// Opens listening sockets and reads the addresses of connections, by plain system calls.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace cobnut {

// `address` is an IPv4 or IPv6 address. "*" means all of IPv4, and "::*" all of IPv6. A leading '-'
// makes it optional. An error names the address and the port. Nothing: the address was skipped,
// because it is optional and missing, or because the kernel lacks its protocol.
Result<std::optional<int>> listen_tcp(const std::string& address, int64_t port, int64_t backlog);
// Replaces a socket file that nobody listens on. With mode 0 the umask applies. Without a `group`
// the file gets the group of the process.
Result<int> listen_unix(const std::string& path, int64_t mode, const std::string& group,
                        int64_t backlog);

// Accepts all connections in the backlog of a TCP listener. They are non-blocking and
// close-on-exec.
void accept_waiting(int listener, std::vector<int>& connections);

struct SocketAddresses {
  std::string address;  // "127.0.0.1:53412", "[::1]:53412", "/run/cobnut.sock:0"
  std::string local_address;
  bool loopback = false;  // The peer is in 127.0.0.0/8, is ::1, or uses a unix socket.
};
SocketAddresses peer_of(int fd, bool unix_socket);
void tune_tcp(int fd, int64_t keepalive_seconds);  // TCP_NODELAY, SO_KEEPALIVE
void delay_small_packets(int fd);                  // no TCP_NODELAY any more

}  // namespace cobnut
